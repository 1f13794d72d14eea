// SPDX-License-Identifier: Apache-2.0
/**
 * Warns where the operator's token for etcd can expire before `recoverQuorum` is due.
 *
 * etcd cannot authenticate clients without a majority, so a recovery depends on the token that the operator had when
 * the majority was lost. A simple token is prolonged by use. A JWT is not: the operator renews it at half of its
 * lifetime, so in the worst case only the other half is left.
 */
import { durationText } from '../../base/domain/text/duration.ts';
import { repairSettingsOf } from '../../control/quorum/decide/repair/guards.ts';
import { BUILT_IN } from '../../kubernetes/client/resource.ts';
import { at, listAt, textAt, textsAt } from '../../kubernetes/objects/raw-json.ts';
import type { Cluster } from '../cluster.ts';
import type { Check, Finding } from './check.ts';
import { type QuorumSet, quorumSets } from './quorum-targets.ts';

const VARIABLE = 'ETCD_AUTH_TOKEN';
/** The lifetime that etcd gives a JWT without a valid `ttl`. */
const DEFAULT_TTL_MS = 300_000;
/** The recommended lifetime leaves this much time to take a snapshot and approve the recovery. */
const APPROVAL_MS = 3_600_000;
const UNIT_MS: Readonly<Record<string, number>> = { h: 3_600_000, m: 60_000, s: 1_000, ms: 1 };

/** Parses the lifetime in the value of `--auth-token`, such as `jwt,priv-key=…,ttl=1h30m`. */
const ttlMsOf = (options: string): number => {
  const ttl = /,ttl=((?:[\d.]+(?:h|ms|m|s))+)(?:,|$)/.exec(options)?.[1];
  if (ttl === undefined) return DEFAULT_TTL_MS;
  return [...ttl.matchAll(/([\d.]+)([a-z]+)/g)].reduce(
    (sum, [, amount, unit = '']) => sum + Number(amount) * (UNIT_MS[unit] ?? 0),
    0,
  );
};

/** The variables of a container, without reading Secrets; `null` for a value that is not in its spec. */
const environmentOf = async (cluster: Cluster, namespace: string, container: unknown) => {
  const variables = new Map<string, string | null>();
  for (const source of listAt(container, 'envFrom')) {
    const name = textAt(source, 'configMapRef', 'name');
    const map = name === '' ? null : await cluster.get(BUILT_IN.configMaps, { namespace, name });
    for (const [key, value] of Object.entries(textsAt(map, 'data')))
      variables.set(textAt(source, 'prefix') + key, value);
  }
  for (const each of listAt(container, 'env'))
    variables.set(textAt(each, 'name'), at(each, 'valueFrom') ? null : textAt(each, 'value'));
  return variables;
};

const checkContainer = async (
  cluster: Cluster,
  { namespace, name, afterMs }: { namespace: string; name: string; afterMs: number },
  container: unknown,
): Promise<readonly Finding[]> => {
  const variables = await environmentOf(cluster, namespace, container);
  // Bitnami's chart sets up tokens also where it creates no user.
  const hasPassword = [...variables.keys()].some((key) => key.startsWith('ETCD_ROOT_PASSWORD'));
  if (variables.get('ALLOW_NONE_AUTHENTICATION') === 'yes' && !hasPassword) return [];
  const commandLine = [...listAt(container, 'command'), ...listAt(container, 'args')].join(' ');
  const flag = /-auth-token[= ]+["']?([^\s"']+)/.exec(commandLine)?.[1];
  const options = flag ?? variables.get(VARIABLE);
  const subject = `etcd in StatefulSet ${namespace}/${name}`;
  // The kubelet or a shell fills in what follows a dollar sign.
  const hasPlaceholder = /^\$|,ttl=[^,]*\$/.test(options ?? '');
  if (options === null || hasPlaceholder)
    return [
      {
        state: 'unknown',
        says: `cannot determine the token lifetime of ${subject}: ${flag === undefined ? VARIABLE : '--auth-token'} has no literal value`,
      },
    ];
  if (options?.startsWith('jwt') !== true) return [];
  const ttlMs = ttlMsOf(options);
  if (ttlMs > 2 * afterMs)
    return [
      {
        state: 'fine',
        says: `the token for ${subject} lasts at least ${durationText(ttlMs / 2 - afterMs)} after a recovery is due`,
      },
    ];
  const ttl = `ttl=${Math.ceil((2 * (afterMs + APPROVAL_MS)) / 60_000)}m`;
  const longerOptions = `${options.replace(/,ttl=[^,]*/, '')},${ttl}`.replaceAll("'", `'\\''`);
  return [
    {
      state: 'warning',
      says: `a recovery of ${subject} may need an expired token: its JWTs last ${durationText(ttlMs)}, \`recoverQuorum.after\` is ${durationText(afterMs)}, and etcd cannot authenticate clients without a majority. Set ${ttl} in its --auth-token (\`auth.token.ttl\` in Bitnami's chart), which restarts its pods`,
      mend: [
        flag === undefined
          ? `kubectl set env statefulset/${name} -n ${namespace} -c ${textAt(container, 'name')} '${VARIABLE}=${longerOptions}'`
          : `kubectl edit statefulset/${name} -n ${namespace}`,
      ],
    },
  ];
};

const checkSet = async (cluster: Cluster, { raw, ref, policies }: QuorumSet) => {
  const waits = policies.flatMap(
    (policy) => repairSettingsOf(policy, 'recoverQuorum')?.afterMs ?? [],
  );
  const group = { ...ref, afterMs: Math.max(...waits) };
  const containers = listAt(raw, 'spec', 'template', 'spec', 'containers');
  return (await Promise.all(containers.map((each) => checkContainer(cluster, group, each)))).flat();
};

export const etcdTokens: Check = async (context) => {
  const { sets, missing } = await quorumSets(context, (policy) =>
    repairSettingsOf(policy, 'recoverQuorum'),
  );
  const findings: Finding[] = [];
  for (const set of sets.filter(({ kind }) => kind === 'consensus'))
    findings.push(...(await checkSet(context.cluster, set)));
  if (missing !== undefined)
    findings.push({
      state: 'unknown',
      says: `cannot check the lifetime of etcd tokens: ${missing}`,
    });
  return findings;
};
