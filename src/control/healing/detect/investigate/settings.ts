// SPDX-License-Identifier: Apache-2.0
/** Finds the hosts that a pod's variables, arguments and ConfigMaps name, and where the pod mounts its claims. */

import {
  type Protocol,
  protocolsOfSetting,
} from '../../../../base/domain/telemetry/logs/protocols.ts';
import { at, listAt, textAt, textsAt } from '../../../../kubernetes/objects/raw-json.ts';

const MAX = { hosts: 64, characters: 65_536, line: 1_000, reference: 253 } as const;

/**
 * A host that a setting seems to name. It may be any word, even a password, so it is shown only if a Service has that
 * name.
 */
export interface SettingHost {
  readonly host: string;
  /** The variable, or the key of the ConfigMap. */
  readonly key: string;
  /** What the server speaks, according to the setting. Missing if the program probably does not call the host. */
  readonly protocols?: readonly Protocol[] | undefined;
}

export interface Mount {
  readonly container: string;
  readonly path: string;
  /** Empty if the mount is read-only, or its volume is no claim. */
  readonly claim: string;
}

export interface PodSettings {
  readonly hosts: readonly SettingHost[];
  readonly mounts: readonly Mount[];
}

/**
 * Each pattern captures a host, or a list of hosts, in a line of lower case. The lookarounds with `[\w.-]` make sure
 * that a whole name is matched, and not a part of one.
 */
const ADDRESSES = [
  // After `://`, `@` or `tcp(`, as in `redis://db`, `user@db` or `tcp(db:3306)`. A word with an `@` later in the same
  // address is skipped: in `://app:secret@db`, `app` is the user.
  /(?::\/\/|@|tcp\()([a-z\d][a-z\d.-]*)(?![\w.-]|[^\s/,]{0,200}@)/g,
  // As gRPC, SQL Server and Oracle write it: `dns:///cart`, `tcp:db,1433` and `@//db:1521`.
  /(?:\b(?:dns|kubernetes|passthrough):\/{3}|\b(?:dns|tcp):|@\/\/)([a-z][a-z\d.-]*)(?![\w.-]|[^\s/,]{0,200}@)/g,
  // With a port, as in `db:5432`. Again not before an `@`, where it is a user with a numeric password.
  /(?<![\w./-])([a-z\d][a-z\d.-]*):\d{2,5}(?![\w.-]|[^\s/,]{0,200}@)/g,
  // The DNS name of a Service, as `db.shop.svc`.
  /(?<![\w.-])([a-z\d][a-z\d.-]*\.svc)\b/g,
  // A bare name, as in `db_host=db`, `"servers": "a,b"` or `-h db`. It needs such a key, because users and databases
  // are often named like a Service. The parts are:
  // - a key that ends in a word such as `host` or `url`, also in the plural, or the option `-h`;
  // - a separator such as `=`, `: `, ` => ` or the `', ` of a call in PHP, with any quotes or bracket around it;
  // - the names, unless `:/` follows, which makes the word the scheme of a URL.
  /(?:(?:host(?:_?name)?|addr(?:ess)?|server|endpoint|url|upstream|backend|broker|data source|uri|seed|contact.?point|(?:db|database)_service(?:_name)?)s?(?:_\d)?|\s-h)(?:["'],|["']?[\s=:>])[\s=:>]{0,20}["'[]{0,2}([a-z\d][a-z\d.,-]*)(?![\w.-]|:\/)/g,
];

/**
 * Matches the lines to skip. The first alternative is a comment, which begins with `#`, `;` or `//`. The second is a
 * line whose key has a word for:
 * - hosts that the program does not call, as in `no_proxy`, `allowed_hosts` or `image:`;
 * - a telemetry backend that it can do without, as in `otel_endpoint` (but not `hotel_url`) or `sentry_dsn`.
 */
const NO_DEPENDENCY =
  /^\s*(?:#|;|\/\/)|^[\s"'-]*[\w.-]{0,60}?(?:no_proxy|allowed|trusted|cors|advertise|image["']?\s?[=:]|(?<![a-z])otel|otlp|jaeger|zipkin|statsd|sentry.?dsn|tracing)/;

/** The variables that Kubernetes sets for each Service, as in `$(MY_API_SERVICE_HOST)` for `my-api`. */
const SERVICE_VARIABLE = /\$[({]?(\w{1,63})_SERVICE_HOST\b[)}]?/g;
/** A line with an address that programs show or send, and do not call: their own public one, a link, or a mailbox. */
const NOT_CALLED =
  /^[^=:]{0,80}?(?:public|external.?ur|(?:base|root|site|app|home|frontend).?ur|redirect|callback|origin|domain|docs|logo)|xmlns|^(?!.*(?::\/\/|:\d)).*@/;

/** For sorting: 1 if the host has no dot or has `.svc`, as the name of a Service does, and otherwise 0. */
const serviceRank = ({ host }: SettingHost): number => Number(/^[^.]+$|\.svc\b/.test(host));

interface Setting {
  readonly key: string;
  readonly value: string;
}

/** Finds the hosts in settings. If there are too many, those that look like a Service are kept. */
const hostsOf = (settings: readonly Setting[]): readonly SettingHost[] => {
  const distinct = new Map<string, SettingHost>();
  let charactersLeft: number = MAX.characters;
  for (const { key, value } of settings) {
    // The patterns read lines of the form `key=value`. But a value with several lines is a file, and its key is only
    // the file's name. That goes on a line of its own, so that it is not taken for the key of the first line.
    const separator = value.trim().includes('\n') ? '\n' : '=';
    const text = `${key}${separator}${value}`.slice(0, charactersLeft);
    charactersLeft -= text.length;
    const lines = text
      .replace(SERVICE_VARIABLE, (_, name: string) => `${name.replaceAll('_', '-')}:80`)
      .toLowerCase()
      .split('\n')
      .map((line) => line.slice(0, MAX.line))
      .filter((line) => !NO_DEPENDENCY.test(line));
    for (const line of lines) {
      const hosts = ADDRESSES.flatMap((pattern) => [...line.matchAll(pattern)]).flatMap(
        ([, list = '']) => list.split(','),
      );
      if (hosts.length === 0) continue;
      const protocols = NOT_CALLED.test(line) ? undefined : protocolsOfSetting(line);
      for (const host of hosts) distinct.set(`${key} ${host}`, { host, key, protocols });
    }
  }
  // In V8, a substring keeps its whole string in memory. The clone copies the hosts, so that the settings can be freed.
  return structuredClone(
    [...distinct.values()].sort((a, b) => serviceRank(b) - serviceRank(a)).slice(0, MAX.hosts),
  );
};

export const configMapHosts = (raw: unknown): readonly SettingHost[] =>
  hostsOf(Object.entries(textsAt(raw, 'data')).map(([key, value]) => ({ key, value })));

/** Returns the name of the claim that a mount writes to; empty if there is none. */
const claimOf = (pod: unknown, mount: unknown): string => {
  const name = textAt(mount, 'name');
  const volume = listAt(pod, 'spec', 'volumes').find((each) => at(each, 'name') === name);
  if (at(mount, 'readOnly') === true) return '';
  // Kubernetes names the claim of an ephemeral volume `POD-VOLUME`.
  return at(volume, 'ephemeral')
    ? `${textAt(pod, 'metadata', 'name')}-${name}`
    : textAt(volume, 'persistentVolumeClaim', 'claimName');
};

/**
 * Lists a container's variables, and its command line as one more setting. As the kubelet does, it replaces `$(NAME)`
 * with an earlier variable, so that `db.$(NAMESPACE).svc` is found.
 */
const settingsOf = (container: unknown, namespace: string): readonly Setting[] => {
  const values = new Map<string, string>();
  // The limit on each reference keeps variables that refer to each other from growing without bounds.
  const expanded = (text: string): string =>
    text
      .slice(0, MAX.characters)
      .replace(/\$\((\w+)\)/g, (whole, name) => values.get(name)?.slice(0, MAX.reference) || whole);
  for (const each of listAt(container, 'env')) {
    const isNamespace = textAt(each, 'valueFrom', 'fieldRef', 'fieldPath') === 'metadata.namespace';
    values.set(textAt(each, 'name'), isNamespace ? namespace : expanded(textAt(each, 'value')));
  }
  const variables = [...values].map(([key, value]) => ({ key, value }));
  // The empty first item puts a space before the first word, so that an option there is found like the others.
  const commandLine = ['', ...listAt(container, 'command'), ...listAt(container, 'args')].join(' ');
  // Each option gets its own line. `NO_DEPENDENCY` skips whole lines, and one option must not hide the others.
  return [...variables, { key: 'args', value: expanded(commandLine).replaceAll(' -', '\n -') }];
};

export const podSettings = (raw: unknown): PodSettings => {
  const containers = ['containers', 'initContainers'].flatMap((each) => listAt(raw, 'spec', each));
  return {
    hosts: hostsOf(
      containers.flatMap((each) => settingsOf(each, textAt(raw, 'metadata', 'namespace'))),
    ),
    mounts: containers.flatMap((each) =>
      listAt(each, 'volumeMounts').map((mount) => ({
        container: textAt(each, 'name'),
        path: textAt(mount, 'mountPath').replace(/\/$/, ''),
        claim: claimOf(raw, mount),
      })),
    ),
  };
};
