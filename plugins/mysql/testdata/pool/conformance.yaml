# The default server of the mysql plugin, reached through a service's pool.
containers:
  mariadb:
    image: mariadb-11.8
    disk: {preload: true}
    port: 3306
    command: [mariadbd, --max-connections=300, --max-connect-errors=1000000]
    env: {MARIADB_ROOT_PASSWORD: conformance, MARIADB_DATABASE: jobs}
    ready: "port: 3306 "
    connections: {idle: 320}

variants:
  default: # tier: nightly
    kind: lease
    config: {url: "root:conformance@tcp(${mariadb})/jobs"}
    fresh: {table: "${fresh}"}
    tamper: [../.., tamper]
    damage: true
    clear: true
    faults: {space: InnoDB ends the server when its disk is full}
