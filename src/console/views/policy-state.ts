// SPDX-License-Identifier: Apache-2.0
/** How a policy is doing, for `kubectl homeostat status` and the console alike. Raw JSON, so any version can be read. */
import { selectorText } from '../../base/domain/cluster/label-selector.ts';
import { FREEZE } from '../../base/domain/cluster/marks.ts';
import { BUILT_IN, type KubeObject, type ResourceType } from '../../kubernetes/client/resource.ts';
import { isRenderedByChart } from '../../kubernetes/objects/chart-policy.ts';
import { at, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';

/** Finds a condition of an object. */
export const conditionOf = (object: KubeObject, type: string): unknown =>
  listAt(object, 'status', 'conditions').find((each) => textAt(each, 'type') === type);

/** Conditions that keep a policy from working: the type, its status, and a prefix for its message. */
const PROBLEMS = [
  ['Paused', 'True', 'paused: '],
  ['RBACSatisfied', 'False', 'the operator lacks permissions: '],
  ['BreakerOpen', 'True', 'stopped after too many failures: '],
  ['StormActive', 'True', 'waiting, too few pods are Ready: '],
  ['Conflicted', 'True', ''],
  ['Scaling', 'False', 'not scaling '],
  ['QuorumHealthy', 'False', ''],
  ['ActionsSupported', 'False', ''],
] as const;

/** Such a policy is Ready, because its workloads may be applied later. One that is overridden has left them to others. */
export const selectsNothing = (policy: KubeObject): boolean =>
  ['workloads', 'pods'].every((field) => at(policy, 'status', 'targets', field) === 0) &&
  at(policy, 'status', 'observedGeneration') === at(policy, 'metadata', 'generation') &&
  textAt(conditionOf(policy, 'Ready'), 'status') === 'True' &&
  textAt(conditionOf(policy, 'Overridden'), 'status') !== 'True';

const takesAll = (target: unknown): boolean =>
  textAt(target, 'resourceName') === '' && selectorText(at(target, 'selector') ?? {}) === '';

/** Says why a policy selects nothing. Targets without a name or a label cannot be mistyped. */
export const noWorkloadText = (policy: KubeObject): string => {
  const targets = listAt(policy, 'spec', 'targets');
  if (targets.length === 0 || !targets.every(takesAll))
    return 'selects no workload: check the names and labels in `spec.targets`';
  const place = policy.metadata.namespace ? 'its namespace has' : 'its namespaces have';
  return `selects no workload yet: ${place} none of the kinds that it watches. New ones are watched once you deploy them`;
};

/** What keeps a policy from working, in a sentence; empty: it is active. */
export const problemOf = (policy: KubeObject): string => {
  const pauses = listAt(policy, 'spec', 'pauseRequests').map(String);
  if (pauses.length > 0) return `paused (${pauses.join('; ')})`;
  const ready = conditionOf(policy, 'Ready');
  if (ready === undefined) return 'the operator has not seen it yet';
  for (const [type, status, text] of PROBLEMS) {
    const condition = conditionOf(policy, type);
    if (textAt(condition, 'status') === status) return text + textAt(condition, 'message');
  }
  if (textAt(ready, 'status') !== 'True' || textAt(ready, 'reason') === 'NoNamespace')
    return textAt(ready, 'message');
  if (selectsNothing(policy)) return noWorkloadText(policy);
  const windows = listAt(policy, 'status', 'windows');
  const isOpen = windows.length === 0 || windows.some((each) => textAt(each, 'state') !== 'Closed');
  if (isOpen) return '';
  const [opensAt] = windows
    .map((each) => textAt(each, 'opensAt'))
    .filter(Boolean)
    .toSorted();
  return opensAt === undefined
    ? 'its maintenance windows do not open again'
    : `outside its maintenance windows until ${opensAt}`;
};

/** Says which rules of an active policy do not run; empty: none. */
export const idleRulesOf = (policy: KubeObject): string => {
  const [overridden, ignored] = ['Overridden', 'AlertsIgnored']
    .map((type) => conditionOf(policy, type))
    .map((each) => (textAt(each, 'status') === 'True' ? textAt(each, 'message') : ''));
  const rules = listAt(policy, 'spec', 'actions')
    .filter((step) => listAt(step, 'triggers').length > 0)
    .map((step) => textAt(step, 'name'));
  const off =
    overridden &&
    rules.length > 0 &&
    `${rules.length > 1 ? `the rules ${rules.join(', ')} are` : `the rule ${rules[0]} is`} ${overridden}; for different alerts, set \`spec.additive: true\``;
  return [off, ignored].filter(Boolean).join('; ');
};

/** What a policy that does not act yet will need in order to act, in a sentence; empty: nothing. */
export const neededToAct = (policy: KubeObject): string =>
  textAt(conditionOf(policy, 'PermittedToAct'), 'message');

/** The mode that a policy runs in, after any caps. */
export const modeOf = (policy: KubeObject): string =>
  textAt(policy, 'status', 'effectiveMode') || textAt(policy, 'spec', 'mode');

/** Who has paused a policy or a namespace, as they wrote it. */
export const holders = ({
  type,
  object,
}: {
  readonly type?: ResourceType;
  readonly object: KubeObject;
}): readonly string[] => {
  if (type !== BUILT_IN.namespaces) return listAt(object, 'spec', 'pauseRequests').map(String);
  const value = object.metadata.annotations?.[FREEZE];
  return value === undefined || value === 'false' ? [] : [value];
};

/** The command that sets values of the chart; `null`: Helm has not installed this policy. */
export const chartUpgrade = (policy: KubeObject, values: string): string | null => {
  const [release, place] = ['name', 'namespace'].map(
    (each) => policy.metadata.annotations?.[`meta.helm.sh/release-${each}`],
  );
  return isRenderedByChart(policy) &&
    [release, place].every((each) => /^[a-z0-9.-]+$/.test(each ?? ''))
    ? `helm upgrade ${release} charts/homeostat -n ${place} --reuse-values --set ${values}`
    : null;
};
