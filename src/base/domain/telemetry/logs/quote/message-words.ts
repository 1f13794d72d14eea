// SPDX-License-Identifier: Apache-2.0
/**
 * The vocabulary of programs' messages, in base forms: the words that the errors of several runtimes, libraries and
 * servers share, and common terms of operations and commerce. A missing word costs a quote that word. Add no word that
 * says something about a person, and list one that is also a name in `AMBIGUOUS` of vocabulary.ts.
 */
export const MESSAGE_WORDS: ReadonlySet<string> = new Set(
  `abandon abi able abnormal abort above abrupt absolute abstract accept acceptable access accessible accessor ack acknowledge acl
  acme acquire across act action activate activation active activerecord activity actor actual adapter add additional addr
  address adjust admin administrative administrator admission advance advertise advisory aes affect affinity agent aggregate ago
  agree ahead aiohttp airflow alarm alembic alert alg alias alignment alive alloc allocate allocation allow allowlist almost
  alone along alter alternate alternative always ambiguous amd among amount amqp analytics analyze ancestor anchor annotation
  anonymize anonymous another ansible answer anymore anything anyway anywhere aof apache api apiserver app append applicable
  applicant application apply appointment approval approve arbitrary architecture archive area aren arena arg argo argv
  arithmetic arm arn around array arrive article artifact ascii ask asp aspnetcore assembly assert assertion asset assign
  assignment associated assume async asyncio asyncpg atoi atom attach attachment attr auction audio audit authenticate
  authentication authenticator authlib author authority authorization authorize auto automatic automatically autovacuum avatar
  average avoid avro await aware away aws axios azure back background backlog backoff backslash backtrace backup backward
  balance balancer bandwidth bank banned barcode base bash basic basket batch bean bearer become begun behavior behind belong
  below benchmark beneficiary besides best beyond bid big bigger bigint bill bin binary bind binlog birth bit blacklist blob
  block blocklist body bom book boom boot bootstrap born borrow botocore bounce bouncer bound boundary box brace bracket branch break
  breaker bridge broker browser bson budget buffer bug build builder built builtin bulk bun bundle bundler burst bus business
  busy buy buyer bypass byte ca caddy calculate calendar call callable caller came campaign cancel cancellation cancelled
  candidate canonical capability capacity captcha capture card cargo carrier carry cart cas cascade case cassandra cast catalog
  catalogue catch category caught cause cdn celery cell central cert certain cfg cgroup chain challenge chance channel char
  character charge chargeback charset chart chat checkout checkpoint checkpointer checksum child children chmod choice choose
  chown chrome chromium chunk cidr cipher ciphertext circle circuit circular city class classifier classify classpath clause
  clean cleaner cleanup clear cli clickhouse clock clone close cloud cluster clusterdown cmd cname cni code codec coerce cold
  collation collect collection collector collision colon color com combination combine come comma command comment commit common
  communicate communication compact compaction company compare comparison compatibility compatible compile compiler completion
  complex compliance comply component compose composite compress compression compute concatenate concrete concurrency concurrent
  condition conditional conf configmap configuration configure confirm confirmation conflict conform congestion conn connect
  connection connectivity connector consecutive consensus consent consider consistency consistent console const constant
  constraint construct constructor consul consume consumer contact container containerd content contention contiguous continue
  contract control conversion convert converter cookie coordinate coordinator copy core coroutine correct corresponding
  corruption cors cost couchdb counter country coupon courier course cover coverage cpu crash crc crd creation credential credit
  cri crit critical cron cross crypto csi csrf css csv ctx cuda curl currency current cursor curve custom customer cvv cwd cycle
  daemon daily daemonset dangerous dangling dapr dashboard dataset datasource date datetime day db dbname ddl dead deadline deadlock
  deal debit debug debugger decimal decision declaration declare decline decoder decommission decompress decrease deduplicate
  deep default defer define definite definition deflate degrade del delay delegate delete delimiter deliver deliverable delivery
  delta demand deno deny depend dependence dependency dependent deploy deployment deposit deprecated depth dereference derive
  desc description descriptor design desire destination destroy detach detail detect detection determine dev developer
  development device diagnosis diagnostic dialer dict dictionary die diff different digest digit dimension dir direct directive
  directory dirty disable disagree disallowed discard disconnect discount discover discovery disk dispatch dispatcher display
  dispose dispute dist distance distinct distribute distribution diverge divide division django dns doc docker dockerfile
  doctrine document documentation dom domain dot dotnet double down download draft drain drift driver drop dry dsn dst due dump
  dup duplicate durable duration dynamic dynamodb eager earlier early earn easy econn ecto edge edit editor effect effective
  egress elapse elasticsearch elect election element eligibility eligible elixir elliptic embed embedded emerg emergency emit
  employee emptydir enable encode encounter encrypt encryption enforce engine enough enqueue enrich enrol enroll ensure enter
  entire entitlement entity entropy entrypoint enum environ envoy eol ephemeral epoch equal equality equivalent erase erasure
  erlang err errcode errno escalate escape especially establish estimate etag etc etcd etcdserver evaluate evaluation even event
  ever everyone everything evict eviction ex exact exactly exam example exc except exception excess excessive exclude exclusion
  exclusive exec executable execute execution executor exhaust exit expand expansion expect expense expiration explicit exponent
  export exporter expose expr express expression ext extend extension external extra extract facility fact factor factory
  failover fall fallback family faq far fast fastapi faster fatal fault faulty favorite fax fd feature federation feed feedback
  fence few fewer filename filesystem fill filter final finalize finalizer finally find finder fingerprint finish finite fire
  firewall firmware first fit fix fk flask flight flink float flood flush flyway fmt fn folder follow follower font force
  forecast foreground foreign forever forget forgot fork formal formatter forward fqdn fraction fragment frame framework fraud
  free freeze frequent fresh front frontend frozen fs fsync ftp fulfill fulfillment full fully func function fund further future
  game garbage gate gateway gather gave gb gc gcp gcs gdpr gem gemfile general generate generation generator generic genserver
  geo geocode geolocation getaddrinfo gib gid gif gift git gitea github gitlab glibc glob global gmt go goes golang gone good
  goodbye google gorm goroutine got gpu grace graceful grade gradle grafana grammar graph graphql greater group gss guarantee
  guard guest guid guide gunicorn guzzle gzip hadn't hadoop half handle handshake hang happen haproxy hard hardware harm haven't
  hazelcast hdfs health healthy healthz heap heartbeat heavy held helm help hex hexadecimal hibernate hidden hierarchy high
  higher hikari hint hit hmac hold holder home hook hope horizontal hostname hot hotel hour how however html httpx huge hugepage
  hung hybrid hydrate hyphen iam iban icd idempotency idempotent ident identical identification identifier identify identity
  idle ids ignore illuminate image imap immediate immutable impersonate impl implement implementation import impossible improper
  inactive inappropriate inbound include inclusive incoming incompatible inconsistent increase increment indent index indicate
  indirect inefficient inequivalent infer inference infinite infinity inflate inflight influxdb info information ingest
  ingestion ingress inherit inheritance init initial initialization initialize initiate inject injection inline inner innodb
  inode insecure insensitive insert inside inspect install installation instance instantiate instruction insurance integer
  integration integrity intend interactive intercept interceptor interface intermediate internet interpolate interpreter
  interrupt interval interview introspection invalidate invariant inventory invitation invite invocation invoice invoke io ip
  iso isolation isr issue istio it's item iterable iterate iteration iterator itself jackson jar java javascript jdbc jdk
  jenkins jetty jinja jit job join journal jpa jpeg js jsonb just jvm jwks jws kafka kb keep keepalive kept kerberos kernel
  kestrel keycloak keyring keyspace keystone keystore keyword kib kill kind kms knex know known kong kube kubeadm kubeconfig
  kubectl kubelet kubernetes kwargs kyc lab label lag lang language laravel large larger largest late latency later latest
  launch layer layout lazy lead leader leadership leaf leak learn lease least leave ledger left legacy legal len less lesser
  lesson let letsencrypt letter level lib libc library license lifecycle likely limiter line linker linux liquibase list listen
  listener literal little live liveness llm loadbalancer loader loan loaner local locale locate location lock lockfile logger
  logic logical logout loki longer loop lose loss lost low lower loyalty lru lsn lua lucene lvl machine made magic magnitude
  mail mailbox mailer main maintain maintenance major make malformed malloc malware manage mandate manifest manual many map
  mapper mariadb mark marker marketing marshal mask massive master materialize matrix maven max maximum maxmemory maybe mb mean
  meant measure mechanism media meet member membership memcached memo memory merchant merge mesh met meta metadata metaspace
  metric mfa mib micronaut microsoft middle midnight migrate migration millisecond mime min minimal minimum minio minor minute
  mirror misconf miss mistake mix mkdir mlflow mmap mnt mobile mod model moderation modification modifier modify module modulus
  moment mongo mongodb mongoose monitor monolog month more most mount move movie mp mqtt ms msec msg msgpack much multi
  multibyte multicast multipart multiple multiply mustn't mutable mutation mutex mutually mx mysql n namespace nan native nats
  natural navigation nccl near nearest necessary negative negotiate negotiation neo nest net netty new newer newest newline
  newsletter next nextcloud nfs nginx noauth nobody node nodejs nodename nomad non nonce nonexistent nonzero normal normalize note
  nothing notice notification notify npgsql npm nul nullable number numeric numerous numpy nuxt nvidia nxdomain obj object
  observe obsolete obtain occupy occur occurred oci ocr octal octet odbc offer offline offset often oid old older oldest omit
  onboarding ongoing online oom oops op opaque opcode openai openid opensearch openssl operand operate operation operational
  operator oplog opposite opt optimistic optimize option oracle order org organization origin original orm orphan os otel other
  otherwise otlp otp ought our outage outbound outbox outdated outer outgoing output outside outstanding overall overcommit
  overdue overflow overhead overlap overload override overrun oversize overwrite own owner ownership pack package packet pad
  padding paid pandas panel panic panicked parallel parallelism param parcel parent parenthesis parquet parser part partial
  partition pass passcode passenger passive passphrase passport password past patch patient patroni pattern pause pay payload
  payment payout paypal payroll pdf pdo peer pem penalty pending people percent percentage perform perhaps period periodic perm
  permanent permission permit permitted persist persistence persistent person personalize pg pgbouncer pgx pharmacy phase
  phoenix phone photo php phrase physical pick pickle picture pid pin ping pinned pip pipe pipeline pixel pk pkg place
  placeholder placement plain plaintext plan platform player playlist png pnpm pod point pointer poison poll pom pool pooler poor pop
  populate port portal portion pos position positional positive possible possibly postal postcode postgres postgresql postgrex
  postmaster potential power preceding precision precondition predicate predict preempt preface prefer preference prefix
  preflight preload premature prepare prerequisite prescription presence preserve presign pressure prevent previous price
  primary prime primitive principal print printable printer prior priority prisma private privilege probable probably probe
  problem proc procedure proceed process processor prod produce producer product production profile program progress prohibit
  project prometheus promise promo promote promotion proof propagate proper protect protection proto protobuf protocol provide
  provision proxy prune pseudo psql psycopg ptr public publication publish publisher pull puma punycode puppeteer purchase purge
  purpose push put pvc pydantic pymongo python qr qualified quantifier quantity quarantine quarkus query question queue quick
  quiet quit quorum quota quote rabbitmq race raft rails rake ran random range rank rather ratio raw rbac rdb rds reach
  reachable readable reader readiness readme readonly readwrite ready readyz real realloc realm reason rebalance receipt receive
  receiver recent recipient recognize recommend recommendation reconcile reconciliation record recover recoverable recursion
  recursive redact redeem redirect redis reduce redundant ref refer reference referral reflect refund refuse reg regardless
  regenerate regex regexp region register registration registry regular reinstall reject rejectedexecution rejection relate
  relation relationship relative relay release relevant reliable rely remain remainder remark remember reminder remote removal
  remove render rent rental repair repeat repetition repl replace replacement replay replica replicaset replicate replication
  reply repo report repository represent representation req requirement rerun res reservation reserved resize resolution
  resolvable resolve resolver resource respect respond responsive rest restart restore restrict result resume retain retention
  retriable retrieve retryable return reuse rev reverse revert revision revoke reward rewind ride rider right risk ro role roll
  rollback rollout rollup room root round route router routine row rsa ruby run runc runner runtime rust rw s safe salary sale
  salt same saml sample sanction sandbox sanitize sanity sasl satisfiable satisfy saturate save savepoint saw say sbin scalar
  scale scan scanner scenario schedulable schedule scheduler schema scheme score scrape screening screenshot script sdk seal
  search seat sec second secondary secret section secure security seek seen segfault segment segmentation segv select selection
  selector self sell seller semaphore semicolon semver sender sendgrid sense sensitive sensor sentinel separate separator
  sequelize sequence serde serial serializable serialize serializer serve servfail servlet servname session settle settlement
  setup several severe severity sftp sh sha shall shape shard share sheet shell ship shipment shipper shipping shop shortage
  shorter shouldn't show shown shrink shut shutdown sibling side sidecar sidekiq sig sign signal signer signin signup silent
  similar simple simultaneous single sink site situation skew skip sku slash slave sleep slice slot slow slower slug small
  smaller smallest smallint sms smtp snapshot sns soap sock socket soft software solr solve some someone something soon sorry
  sort space spam span spark spawn speak spec special specific specification specifier speech speed spend spent split spring
  springframework sqlalchemy sqlite sqlstate sqlx sqs square squid src srv ssh ssl sso ssr stable stack stackoverflow stage
  stall standard standby starlette start startup starvation state statefulset statement static statistic statuscode stay std
  stderr stdin stdio stdout step stock stood stop stopped str strange strategy strconv stream strict stripe struct structure sts
  stub stuck student style sub subject submission submit subnet subscribe subscriber subscript subscriptable subscription
  subsequent subset substitution succeed successor sudden sufficient suffix suggest suggestion suitable suite sum summarize
  summary super superfluous superuser supervisor supply suppose suppress sure surrogate survey suspect suspend suspicious svc
  svg swap switch symbol symbolic symfony symlink synchronize synchronous syntax sys syscall sysctl system tablespace tag taint
  taken talk tar target tariff task tax tb tcp team technical telemetry tell temp template temporary tenant tensor tensorflow
  term terminal terminate termination terminator terraform test thank that's them there's third those though thread three
  threshold threw thrift throttle through throughput throw thrown thumbnail ticket tier time timeline timer timestamp timezone
  title tld tmp today together tokio told tolerance tolerate toleration tombstone tomcat took tool top topic topology torch
  total totp touch tour toward trace traceback track tracker traefik traffic trailer trailing train transaction transcode
  transcript transfer transform transformer transient transition translate translation transmit transport trap travel treat tree
  trial trigger trim trip trouble troubleshoot truncate trusted truststore ts ttl tty tunnel tuple turn twice twilio two tx txn
  typeorm typescript typical typo udp uid uint ulimit unbound undeliverable underflow underlying understand undertow unhandled
  unicode uninitialized union unique unit unix unpin unprocessable unquote unrecognised unsubscribe unwrap unzip upgrade upload
  upon upper upsert upstream uptime uri urllib us usable usage usr usual utc utf util utility uuid uvicorn vacuum validation
  validator validity var variant various varnish vat vault vcpu vector vehicle vendor verbose verification very vhost viable
  video view violate violation virtual virus visibility visible vision visit visitor vite vm voice void volatile vote voucher vs
  wait wake wal walk wallet warehouse warm warmup warn watch watchdog watcher watermark way we we're weather web webhook webpack
  websocket week weight well went weren't werkzeug whatever whether whitelist whitespace whole why wide widget width wifi
  wildcard window wire wishlist withdraw withdrawal word wordpress work worker workflow workload workspace worth wouldn't wrap
  wraparound wrapper writable writer written wrongpass wrongtype wrote ws wsdl wsgi www x xml xsd xslt yaml yarn year yield yml
  you're zero zip zlib zombie zone zookeeper`.split(/\s+/),
);
