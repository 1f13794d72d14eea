// SPDX-License-Identifier: Apache-2.0
/** Finds the steps whose record supports mode Auto, and writes the edit that raises only those. */
import { stringify } from 'yaml';
import { MODES, type Mode } from '../../api/healing-policy.ts';
import { CLUSTER_POLICY } from '../../api/policy-ref.ts';
import { API_VERSION } from '../../api/scalars.ts';
import { lowerMode } from '../../api/step-mode.ts';
import type { Row } from '../../api/track-record.ts';
import { counted, wholePercent } from '../../base/domain/format.ts';
import { type Counts, type RemedyCounter, sumOf } from '../../base/domain/track-record.ts';
import type { KubeObject } from '../../kubernetes/client/resource.ts';
import { at, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import type { ModeAdvice } from '../model/track-record.ts';
import { isOfChart, modeOf } from './policy-state.ts';

const NEEDED = { fixes: 5, share: 0.95 } as const;

export interface AdviceFacts {
  /** By namespace. */
  readonly rows: ReadonlyMap<string, readonly Row<RemedyCounter>[]>;
  readonly hasAllNamespaces: boolean;
  /** False if some objects could not be read. */
  readonly isComplete: boolean;
}

const kindOf = ({ metadata }: KubeObject): string =>
  metadata.namespace === undefined ? CLUSTER_POLICY : 'HealingPolicy';

const nameOf = (policy: KubeObject): string => `${kindOf(policy)}/${policy.metadata.name}`;

/** The chart has one set of values for its policies in all namespaces. */
const namespaceOf = (policy: KubeObject): string | null =>
  isOfChart(policy) ? null : (policy.metadata.namespace ?? null);

const modeIn = (fields: unknown): Mode =>
  MODES.find((each) => each === at(fields, 'mode')) ?? 'Auto';

/** A rule without a mode asks. */
const modeOfStep = (policy: KubeObject, step: unknown): Mode =>
  lowerMode(
    modeIn(at(policy, 'spec')),
    at(step, 'triggers') && !at(step, 'mode') ? 'Approve' : modeIn(step),
  );

/** What has lost the name of its policy counts against every policy, and for none. */
const countsFor = (
  policy: KubeObject,
  step: unknown,
  { rows }: AdviceFacts,
): Counts<RemedyCounter> => {
  const namespace = namespaceOf(policy);
  const all = namespace === null ? [...rows.values()].flat() : (rows.get(namespace) ?? []);
  const own = all.filter(({ action = '' }) => at(step, action) !== undefined);
  return sumOf<RemedyCounter>([
    ...own.filter(({ subject }) => subject === nameOf(policy)),
    ...own
      .filter(({ subject }) => subject === '')
      .map(({ counts: { againstAuto } }) => ({ counts: { againstAuto } })),
  ]);
};

const whyNoEdit = (policy: KubeObject, facts: AdviceFacts): string | undefined => {
  if (!facts.isComplete) return 'a part of the record could not be read';
  if (namespaceOf(policy) === null && !facts.hasAllNamespaces)
    return 'the policy applies to other namespaces too: the report on all of them (-A) has the edit, if they support it';
  return modeOf(policy) === textAt(policy, 'spec', 'mode')
    ? undefined
    : `the operator or the namespace limits the mode to ${modeOf(policy)}`;
};

const verdictOn = (mode: Mode, counts: Counts<RemedyCounter>, obstacle: string | undefined) => {
  const { forAuto = 0, againstAuto = 0, approved = 0, helped = 0, automatic = 0 } = counts;
  const no = (why: string) => ({ isReady: false, why });
  if (mode === 'DryRun')
    return no('a dry run does not show that a fix helps: use mode Approve first');
  const total = forAuto + againstAuto;
  if (total === 0)
    return no(
      approved > 0 && helped > automatic
        ? 'its fixes would have asked in mode Auto too, for the `approvalReason` of each request'
        : 'no approved fix has helped yet',
    );
  const record = `${forAuto} of ${counted(total, 'action')} that Auto would run alone helped after approval`;
  if (forAuto < NEEDED.share * total)
    return no(`${record}; ${wholePercent(NEEDED.share)} are needed`);
  if (forAuto < NEEDED.fixes) return no(`${record}; ${NEEDED.fixes} are needed`);
  return obstacle === undefined ? { isReady: true, why: record } : no(`${record}, but ${obstacle}`);
};

/** The policy goes to Auto, so every other step is pinned to the mode that it has now. */
const editOf = (policy: KubeObject, ready: readonly string[]): ModeAdvice['edit'] => {
  const { name, namespace } = policy.metadata;
  const actions = listAt(policy, 'spec', 'actions').map((step) => {
    const { name: stepName, mode: _, ...rest } = Object(step);
    return {
      name: stepName,
      mode: ready.includes(stepName) ? 'Auto' : modeOfStep(policy, step),
      ...rest,
    };
  });
  const reach = namespaceOf(policy) === null ? ' in every namespace of the policy' : '';
  const aim = `To let ${ready.join(' and ')} run without approval${reach}`;
  // Helm and kubectl read YAML 1.1, in which a step named `no` is false.
  const yamlOf = (value: object) => stringify(value, { version: '1.1', lineWidth: 0 }).trimEnd();
  if (isOfChart(policy)) {
    const stepModes = Object.fromEntries(actions.map((step) => [step.name, step.mode]));
    return {
      how: `${aim}, add this to the values of the chart:`,
      yaml: yamlOf({ recommendedPolicy: { mode: 'Auto', stepModes } }),
    };
  }
  return {
    how: `${aim}, merge this into the policy in Git. Only the modes change:`,
    yaml: yamlOf({
      apiVersion: API_VERSION,
      kind: kindOf(policy),
      metadata: { name, namespace },
      spec: { mode: 'Auto', actions },
    }),
  };
};

/** Advises on the steps that have a record, and ask or are simulated. The mode of a rule is left to its author. */
export const modeAdvice = (
  policies: readonly KubeObject[],
  facts: AdviceFacts,
): readonly ModeAdvice[] =>
  [
    ...new Map(policies.map((each) => [`${namespaceOf(each)} ${nameOf(each)}`, each])).values(),
  ].flatMap((policy) => {
    const steps = listAt(policy, 'spec', 'actions').flatMap((step) => {
      const [mode, counts] = [modeOfStep(policy, step), countsFor(policy, step, facts)];
      return counts.proposed && !at(step, 'triggers') && (mode === 'Approve' || mode === 'DryRun')
        ? { name: textAt(step, 'name'), ...verdictOn(mode, counts, whyNoEdit(policy, facts)) }
        : [];
    });
    const ready = steps.flatMap(({ name, isReady }) => (isReady ? name : []));
    const edit = ready.length > 0 ? editOf(policy, ready) : null;
    return steps.length === 0
      ? []
      : { namespace: namespaceOf(policy), policy: nameOf(policy), steps, edit };
  });
