// SPDX-License-Identifier: Apache-2.0
/**
 * The names that are still accepted, but have no effect, and the check that finds them. `npm run gen` writes the table
 * to docs/reference/no-effect.md.
 */
import { at, listAt } from '../../kubernetes/objects/raw-json.ts';
import { operatorPods } from '../operator-pages.ts';
import { newestOf, settingOf } from '../operator-pod.ts';
import type { Check, Finding } from './check.ts';
import { allPolicies, policyFindings } from './policies.ts';

const AFTER_HOOK = 'An undo always asks after a hook that shows no migration.';
const UNRECOGNIZABLE =
  'The condition `FixRecognizable` warns if only a plain revert would end a suspension.';
const CRASH_QUOTES = 'Crashes are quoted if the operator may read the logs of pods.';
const ALL_SOURCES = 'The requests that proxies and client libraries count are always used.';
const ONE_PAGE = 'Every receiver gets one alert for a fault, with the severity of its impact.';

/** What happens instead, by the place and the name. The fields of a policy are below `spec`. */
export const NO_EFFECT = {
  policy: {
    'targets[].quorum.readMetrics': "The metrics of etcd's members are always read.",
    'triggers[].unavailable.platform': 'Faults of the platform are always reported.',
    'triggers[].unavailable.shifts': 'Shifts to 3xx or 4xx are always reported.',
    'actions[].resize.when': 'Every `resize` step gives room to a container near its limit.',
    'actions[].restartWorkload.automatic': 'A trial asks, unless its step waives `TrialRestart`.',
    'actions[].restartWorkload.onlyPod': 'A trial that has to stop the only pod always asks.',
    'actions[].revert.afterHook': AFTER_HOOK,
    'actions[].revert.automatic': 'A revert asks, unless its step waives `UndoesDeploy`.',
    'actions[].revert.fewReplicas': 'A revert asks if a failing workload has to stop a pod first.',
    'actions[].revert.requireRecognizableFix': UNRECOGNIZABLE,
    'actions[].revert.workers': 'A revert asks if a worker has to stop its pods first.',
    'actions[].rollback.afterHook': AFTER_HOOK,
    'actions[].rollback.requireRecognizableFix': UNRECOGNIZABLE,
    'actions[].steer.stoppedReplicas':
      'A Patroni replica whose PostgreSQL stays down is always withdrawn.',
  },
  flag: { 'act-on-all-request-sources': ALL_SOURCES, 'quote-crash-logs': CRASH_QUOTES },
  value: {
    actOnAllRequestSources: ALL_SOURCES,
    queries: 'Queries always need a port-forward, whatever `queries.restricted` says.',
    quoteCrashLogs: CRASH_QUOTES,
    'recommendedPolicy.version': 'There is one recommended policy.',
  },
  receiver: { onePage: ONE_PAGE, severityFrom: ONE_PAGE },
  annotation: {
    'homeostat.dev/auto-revert':
      'The revert of a ConfigMap asks, unless its step waives `UndoesDeploy`.',
  },
} as const;

/** @param path such as `actions[].revert.workers` */
const isSet = (policy: unknown, path: string): boolean => {
  const [list = '', field = ''] = path.split('[].');
  return listAt(policy, 'spec', list).some((each) => at(each, ...field.split('.')) !== undefined);
};

const messageOf = (name: string, instead: string): string =>
  `\`${name}\` has no effect, so remove it. ${instead}`;

/** Chart values and receivers are kept in Secrets, which `doctor` does not read. Nor does it list all ConfigMaps. */
export const noEffect: Check = async (context) => {
  const { policies } = await allPolicies(context);
  const pods = await operatorPods(context.cluster, context.operator);
  const fields = Object.entries(NO_EFFECT.policy).flatMap(([path, instead]) =>
    policyFindings(policies, 'warning', (policy) =>
      isSet(policy, path) ? messageOf(`spec.${path}`, instead) : '',
    ),
  );
  const flags = Object.entries(NO_EFFECT.flag)
    .filter(([flag]) => settingOf(newestOf(pods.items), flag) !== '')
    .map(
      ([flag, instead]): Finding => ({
        state: 'warning',
        says: `the operator's flag ${messageOf(`--${flag}`, instead)}`,
      }),
    );
  return [...fields, ...flags];
};
