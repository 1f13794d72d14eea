// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the settings that no undo takes back without approval: the address of a store, a key, an access control, and
 * anything named for maintenance. They are recognized by their names and values, which is a guess, so this can only add
 * reasons to ask.
 */

import { because, type Clauses } from '../../../../../base/domain/actions/approval-case.ts';
import type { ApprovalReason } from '../../../../../base/domain/reasons/approval.ts';
import { hasCredential } from '../../../../../base/domain/text/redact.ts';
import { nameList } from '../../../../safety/object-names.ts';
import type { Setting } from './settings.ts';

/** Limits, in characters. */
const MAX = { place: 80, searchedForCredentials: 2_000 } as const;

/** `spring.dataSource.URL` becomes ` spring data source url `, and `-Dauth` becomes ` auth `. */
const wordsOf = (text: string): string =>
  ` ${text} `
    // Drops the prefix of a Java property.
    .replaceAll(/(?<=[\s=])-D(?=[a-z])/g, ' ')
    // Splits camelCase, also after an acronym: `dataSource`, `DBHost`.
    .replaceAll(/(?<=[a-z])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z]{2})/g, ' ')
    .toLowerCase()
    .replaceAll(/[^a-z\d]+/g, ' ');

/**
 * Builds a pattern for the output of `wordsOf` from two lists, separated by white space. A word of `whole` must stand
 * alone, with an optional plural or number. A pattern of `parts` also counts inside a word.
 */
const vocabulary = ({ whole, parts }: { whole: string; parts: string }): RegExp =>
  new RegExp(` (${whole.replaceAll(/\s+/g, '|')})s?\\d* |${parts.replaceAll(/\s+/g, '|')}`);

const MAINTENANCE = vocabulary({ whole: 'maint', parts: 'maintenance downtime read.?only' });

/** `pass` does not count in `proxy_pass`, `fastcgi_pass` and the like, which are addresses in nginx. */
const KEYS = vocabulary({
  whole: 'pwd pw salt pepper kms kek dek kid jwk hmac pem crt cert gpg pgp psk aes rsa seal',
  parts: String.raw`keys?\d*\b key(store|ring|file|id|version|path) (?<!proxy.|cgi.|wsgi.|grpc.)pass\b passw
    passphrase secret token credential crypt cipher signing signature certificate fernet vault`,
});

/** The two lookaheads leave out `access log` and `author`. */
const ACCESS_CONTROLS = vocabulary({
  whole: `sso saml mfa 2fa otp totp acl rbac abac iam opa role scope admin guest public private cors csrf xsrf csp
    hsts hba sasl ca cidr origin access(?!.log) user username anon waf ban banned`,
  parts: String.raw`auth(?!ors?\b) oidc openid ldap kerberos keycloak jwt log.?in\b sign.?(in|up)\b registration
    anonymous permission privilege tls ssl secur verif allow deny (white|black|block).?list trust firewall
    restrict protect enforce captcha issuer audience (force|require|use|enable).?https https.(only|enabled|redirect)
    (istio|linkerd).io.inject`,
});

const STORES = vocabulary({
  whole: `db pg rds dsn s3 gcs nfs efs blob bucket store schema es nats sqs amqp mq etcd zk shard tenant ceph solr
    topic primary replica writer master`,
  parts: String.raw`db\b \bdb(host|name|url|uri|port|addr|server) \bpg(host|port|database|data|user|service|bouncer)
    database data.?(source|store|dir|path) postgres sql jdbc mongo redis valkey memcache cassandra scylla cockroach
    clickhouse elastic opensearch influx dynamo cosmos spanner bigtable firestore supabase oracle couch neo4j kafka
    rabbit pulsar zookeeper broker bootstrap.?server minio storage keyspace conn(ection)?.?str`,
});

/** These name a store only together with an address. */
const STORE_USES = vocabulary({ whole: 'data index', parts: 'cache queue search session upload' });

const ADDRESSES = vocabulary({
  whole: 'url uri port name dir directory path root node prefix backend driver',
  parts: 'host addr endpoint server',
});

/** A pool size or a timeout says how a store is used, and not which one. */
const TUNING = vocabulary({
  whole: 'max min size limit ttl idle log debug interval batch count ms seconds',
  parts: 'pool timeout retr(y|ies) lifetime maxmemory',
});

/** The default ports of databases and brokers, such as PostgreSQL (5432), Redis (6379) and Kafka (9092). */
const STORE_PORT =
  /:(5432|6432|3306|1433|1521|6379|26379|27017|9042|9092|9200|5672|2379|11211|8123|26257)\b/;
/** A URL such as `postgres://` or `mongodb+srv://`: any scheme except those of HTTP, WebSocket and gRPC. */
const NON_HTTP_URL = /(?<![a-z\d+])(?!https?:|wss?:|grpcs?:)[a-z][a-z\d+]{1,20}:\/\//i;
/**
 * A host without a scheme, which may therefore be a store, as in `DB_HOST=db:5000` or `"server": "db"`. The parts are a
 * name for an address, a separator, the host with an optional port, and the end of the value.
 */
const BARE_HOST =
  /(host(name)?|addr(ess)?|server|endpoint)s?["']?[\s=:]{1,8}["']?[a-z\d][\w.-]*(:\d+)?(["',;\s]|$)/i;
/** The pod's own address, or that of a telemetry collector. Neither is a store. */
const NOT_A_PEER = /listen|bind|otel|otlp|jaeger|zipkin|statsd|0\.0\.0\.0|127\.0\.0\.1|localhost/i;

interface Candidate extends Setting {
  /** The words of its context and its text. */
  readonly words: string;
}

const isStoreAddress = ({ source, text, words }: Candidate): boolean => {
  if (source === 'Storage' || NON_HTTP_URL.test(text) || STORE_PORT.test(text)) return true;
  if (BARE_HOST.test(text) && !NOT_A_PEER.test(text)) return true;
  const hasAddress = ADDRESSES.test(wordsOf(text));
  // The remaining tests go by names. `CACHE_HOST` counts, and `CACHE_ENABLED` does not.
  if (STORE_USES.test(words) && hasAddress) return true;
  // `DB_NAME` and `DB_POOL_HOST` count, and `DB_POOL_SIZE` does not.
  return STORES.test(words) && (hasAddress || !TUNING.test(words));
};

const isKey = ({ source, text, words }: Candidate): boolean =>
  source === 'Secret' ||
  KEYS.test(words) ||
  hasCredential(text.slice(0, MAX.searchedForCredentials));

/** An address that has changed from `http` to `https` has switched TLS on. */
const switchesToTls = ({ place, text }: Candidate, plainUrls: ReadonlySet<string>): boolean =>
  text.includes('https://') && plainUrls.has(place);

interface Kind {
  readonly reason: ApprovalReason;
  /** @param plainUrls the places that have an `http` address on one side */
  readonly matches: (setting: Candidate, plainUrls: ReadonlySet<string>) => boolean;
  readonly warning: (places: string) => string;
}

/** A setting belongs to the first kind that matches it. */
const KINDS: readonly Kind[] = [
  {
    reason: 'MayBeIntended',
    matches: ({ words }) => MAINTENANCE.test(words),
    warning: (places) =>
      `${places} may switch a maintenance mode, so the failures may be intended: check that no maintenance is under way`,
  },
  {
    reason: 'SecurityControl',
    matches: isKey,
    warning: (places) =>
      `${places} may be a key or a credential: check that the previous one is still valid, and that no data needs the new one`,
  },
  {
    reason: 'SecurityControl',
    matches: (setting, plainUrls) =>
      setting.source === 'Security' ||
      ACCESS_CONTROLS.test(setting.words) ||
      switchesToTls(setting, plainUrls),
    warning: (places) =>
      `${places} may control access: check that going back opens nothing that was closed on purpose`,
  },
  {
    reason: 'StoreAddress',
    matches: isStoreAddress,
    warning: (places) =>
      `${places} may say where data is stored: check that the previous store is up to date, since data written to the new one stays there`,
  },
];

/** Says what an approver has to weigh about the settings that an undo takes back. It quotes no value. */
export const sensitiveSettings = (changed: readonly Setting[]): Clauses => {
  const candidates = changed
    .map((each) => ({ ...each, words: wordsOf(`${each.context} ${each.text}`) }))
    // The name of an image says only which program runs, so `redis` or `auth` is no sensitive setting. The exception is
    // an image such as `maintenance-page`, whose deploy switches a maintenance mode on.
    .filter(({ source, words }) => source !== 'Image' || MAINTENANCE.test(words));
  const plainUrls = new Set(
    candidates.filter(({ text }) => text.includes('http://')).map(({ place }) => place),
  );
  const byKind = Map.groupBy(candidates, (each) =>
    KINDS.find(({ matches }) => matches(each, plainUrls)),
  );
  return KINDS.map((kind) => {
    const places = byKind.get(kind)?.map(({ place }) => place.slice(0, MAX.place));
    return because(kind.reason, places && kind.warning(nameList(places)));
  });
};
