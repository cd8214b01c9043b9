# How the conformance suite runs this plugin; see docs/backends/conformance-suite.md.
containers: # max-connect-errors is high because the server blocks a host after too many interrupted connections
  mariadb:
    image: mariadb-11.8
    disk: {preload: true}
    port: 3306
    command: [mariadbd, --max-connections=300, --max-connect-errors=1000000]
    env: {MARIADB_ROOT_PASSWORD: conformance, MARIADB_DATABASE: jobs}
    ready: "port: 3306 "
    connections: {idle: 320}
  mariadb-10:
    image: mariadb-10.5
    disk: {preload: true}
    port: 3306
    command: [mariadbd, --max-connections=300, --max-connect-errors=1000000]
    env: {MARIADB_ROOT_PASSWORD: conformance, MARIADB_DATABASE: jobs}
    ready: "port: 3306 "
    connections: {idle: 320}
  mysql:
    image: mysql-9.7
    disk: {preload: true}
    port: 3306
    command: [mysqld, --max-connections=300, --max-connect-errors=1000000]
    env: {MYSQL_ROOT_PASSWORD: conformance, MYSQL_DATABASE: jobs}
    ready: "port: 3306 "
    connections: {idle: 320}
  # This server has unusual defaults, which the plugin must override in each session.
  mysql-8:
    image: mysql-8.0
    disk: {preload: true}
    port: 3306
    command:
      - mysqld
      - --max-connections=300
      - --max-connect-errors=1000000
      - --transaction-isolation=SERIALIZABLE
      - --autocommit=0
      - --default-time-zone=-05:00
      - --sql-mode=ANSI,NO_BACKSLASH_ESCAPES
      - --character-set-server=latin1
      - --sysdate-is-now
      - --wait-timeout=5
    env: {MYSQL_ROOT_PASSWORD: conformance, MYSQL_DATABASE: jobs}
    ready: "port: 3306 "
    connections: {idle: 320}
  # This server's clock runs an hour ahead of the test machine's.
  skewed:
    image: mariadb-11.8-clock
    clock: [sh, -ec, 'printf %s "$0" >/clock']
    port: 3306
    command: [mariadbd, --max-connections=300, --max-connect-errors=1000000]
    env: {MARIADB_ROOT_PASSWORD: conformance, MARIADB_DATABASE: jobs}
    ready: "port: 3306 "
    connections: {idle: 320}

variants:
  default:
    kind: lease
    config: {url: "mysql://root:conformance@${mariadb}/jobs"}
    fresh: {table: "${fresh}"}
    tamper: [., tamper]
    damage: true
    clear: true
    faults: {space: InnoDB ends the server when its disk is full}
  mariadb-10: # tier: nightly
    kind: lease
    config: {url: "mysql://root:conformance@${mariadb-10}/jobs"}
    fresh: {table: "${fresh}"}
    tamper: [., tamper]
    damage: true
    clear: true
    faults: {space: InnoDB ends the server when its disk is full}
  mysql:
    kind: lease
    config: {url: "root:conformance@tcp(${mysql})/jobs"}
    fresh: {table: "${fresh}"}
    tamper: [., tamper]
    damage: true
    clear: true
    faults: {space: InnoDB ends the server when its disk is full}
  mysql-8: # tier: nightly
    kind: lease
    config: {url: "mysql://root:conformance@${mysql-8}/jobs"}
    fresh: {table: "${fresh}"}
    tamper: [., tamper]
    damage: true
    clear: true
    faults: {space: InnoDB ends the server when its disk is full}
  skewed: # tier: nightly except clock pause/clock-back
    kind: lease
    config: {url: "mysql://root:conformance@${skewed}/jobs"}
    fresh: {table: "${fresh}"}
    tamper: [., tamper]
    damage: true
    clear: true
    faults: {space: InnoDB ends the server when its disk is full}
