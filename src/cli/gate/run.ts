// SPDX-License-Identifier: Apache-2.0

import { ROLLOUTS } from '../../base/domain/cluster/workloads/rollout.ts';
import { durationMs } from '../../base/domain/text/duration.ts';
import { systemClock } from '../../base/instrumentation/system-clock.ts';
import { BUILT_IN, type ResourceType } from '../../kubernetes/client/resource.ts';
import { DEFAULT_TIMEOUT } from '../defaults.ts';
import { EXIT, Failure } from '../exit.ts';
import { objectSaid } from '../said.ts';
import type { Asked, Subcommand } from '../subcommand.ts';
import { waitForVerdict } from './wait.ts';

const TYPES: readonly (readonly [ResourceType, readonly string[]])[] = [
  [BUILT_IN.deployments, ['deployment', 'deployments', 'deploy']],
  [BUILT_IN.statefulSets, ['statefulset', 'statefulsets', 'sts']],
  [ROLLOUTS, ['rollout', 'rollouts', 'ro']],
];

/** Other kinds are not searched for a plain name: that would need permissions that a CI job should not have. */
const workloadOf = ({ args, allNamespaces }: Asked) => {
  const [name = '', kind = 'deployment'] = objectSaid(args).split('/').toReversed();
  const [type] = TYPES.find(([, names]) => names.includes(kind)) ?? [];
  if (type === undefined || !/^[a-z0-9][-a-z0-9.]*$/.test(name) || allNamespaces) {
    const forms = 'deployment/NAME, statefulset/NAME or rollout/NAME';
    throw new Failure(EXIT.usage, `name one workload of one namespace, as ${forms}`);
  }
  return { type, name };
};

const timeoutMsOf = ({ options }: Asked): number => {
  const text = String(options['timeout'] ?? DEFAULT_TIMEOUT);
  try {
    return durationMs(text === '0' ? '0s' : text);
  } catch {
    throw new Failure(EXIT.usage, `--timeout must be a duration such as 90s or 10m, not ${text}`);
  }
};

export const runGate: Subcommand['run'] = async (asked) => {
  const { options, program } = asked;
  const [{ type, name }, timeoutMs] = [workloadOf(asked), timeoutMsOf(asked)];
  const cluster = await asked.cluster();
  const { code, release, ...result } = await waitForVerdict(cluster, systemClock, {
    type,
    name,
    timeoutMs,
    program,
    revision: options['revision'] === undefined ? undefined : String(options['revision']),
    allowsNoTraffic: options['allowNoTraffic'] === true,
    progress: (text) => asked.progress(text, true),
  });
  const workload = { kind: type.kind, namespace: cluster.namespace, name };
  return {
    code,
    data: { workload, passed: code === EXIT.fine, ...result, release: release ?? null },
    print: (page) => {
      const word = code === EXIT.fine ? { good: 'passed' } : { bad: 'not passed' };
      const when = result.timedOut ? ', timed out' : '';
      page.line(
        `${type.kind} ${name} in ${cluster.namespace}: `,
        word,
        ` (${result.reason}${when})`,
      );
      page.beside(2, [], result.message);
    },
  };
};
