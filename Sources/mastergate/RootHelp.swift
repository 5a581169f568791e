/// The end of `mastergate --help`. As a discussion of ArgumentParser, it would stand before the usage and the subcommands.
enum RootHelp {
    static let requests: [[String]] = [["--help"], ["-h"], ["help"]]

    static let text: String = """
        SETTINGS:
          --sentinel HOST:PORT,...     the sentinels that know the master, or
          --upstream HOST:PORT         one Redis server without sentinels, or
          --cluster HOST:PORT,...      some nodes of a Redis Cluster
          --master-name NAME           the master's name at the sentinels: mymaster
          --redis-password SECRET      password for Redis
          --sentinel-password SECRET   password for the sentinels
          --tls                        TLS to Redis and the sentinels, with
          --tls-ca FILE                the CA that signs their certificates, and
          --tls-cert FILE              a certificate, if they ask for one, and
          --tls-key FILE               its private key
          --listen ADDR:PORT           where Redis clients connect: :6379, or off
          --http ADDR:PORT             where HTTP clients connect: :7379, or off
          --client-password SECRET     password for clients
          --allow CIDR,...             who may connect
          --admin ADDR:PORT            metrics, health, status: 127.0.0.1:9379
          --config FILE                a YAML file with these and other settings
          --log-level LEVEL            trace, debug, info, notice, warning, error

          `mastergate --help-all` lists the other flags. Most settings are a flag, a
          MASTERGATE_ variable and a key of the YAML file; nested ones need the file.
          Flags override variables, and variables override the file. A secret is a
          value, file:PATH or env:NAME. Mastergate logs in for its clients, so with
          only --redis-password, a client needs no password.

        EXAMPLES:
          mastergate --sentinel a:26379,b:26379,c:26379
          mastergate --cluster a:6379,b:6379,c:6379
          mastergate --upstream 127.0.0.1:6379 --http :8080 --listen off
          mastergate --webdis-config webdis.json --sentinel a:26379
          mastergate check-config --config mastergate.yaml
          mastergate doctor --config mastergate.yaml
          mastergate failover --master-name mymaster

        EXIT STATUS:
          0 success, 1 failure, 64 wrong command line, 78 invalid configuration.
          For doctor, see `mastergate doctor --help`.

        MANUAL:
          The manual begins at share/doc/mastergate/manual/Documentation.md below
          /usr (the package), /usr/local (make install), or the unpacked archive.
          In the sources, it is in Sources/mastergate/Documentation.docc.
        """
}
