// SPDX-License-Identifier: Apache-2.0
/** Finds the steps whose record supports mode Auto or a waiver, and writes the edit that changes only those. */
import { stringify } from 'yaml';
import { MODES, type Mode } from '../../api/healing-policy.ts';
import { CLUSTER_POLICY } from '../../api/policy-ref.ts';
import { API_VERSION } from '../../api/scalars.ts';
import { lowerMode } from '../../api/step-mode.ts';
import { type RemedyCounter, sumOf } from '../../base/domain/actions/track-record.ts';
import { counted } from '../../base/domain/text/format.ts';
import type { KubeObject } from '../../kubernetes/client/resource.ts';
import { isRenderedByChart } from '../../kubernetes/objects/chart-policy.ts';
import { at, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import type { ModeAdvice, PolicyEdit, WaiverAdvice } from '../model/track-record.ts';
import { modeOf } from './policy-state.ts';
import {
  coveredBy,
  lostSetbacks,
  type Rows,
  shortfallOf,
  type WaiverScope,
  waiverAdvice,
} from './waiver-advice.ts';

export interface AdviceFacts {
  /** By namespace. */
  readonly rows: ReadonlyMap<string, Rows>;
  readonly hasAllNamespaces: boolean;
  /** False if some objects could not be read. */
  readonly isComplete: boolean;
}

const kindOf = ({ metadata }: KubeObject): string =>
  metadata.namespace === undefined ? CLUSTER_POLICY : 'HealingPolicy';

const nameOf = (policy: KubeObject): string => `${kindOf(policy)}/${policy.metadata.name}`;

/** The chart has one set of values for its policies in all namespaces. */
const namespaceOf = (policy: KubeObject): string | null =>
  isRenderedByChart(policy) ? null : (policy.metadata.namespace ?? null);

const modeIn = (fields: unknown): Mode =>
  MODES.find((each) => each === at(fields, 'mode')) ?? 'Auto';

/** A rule without a mode asks. */
const modeOfStep = (policy: KubeObject, step: unknown): Mode =>
  lowerMode(
    modeIn(at(policy, 'spec')),
    at(step, 'triggers') && !at(step, 'mode') ? 'Approve' : modeIn(step),
  );

interface Step {
  readonly name: string;
  readonly mode: Mode;
  readonly waived: readonly string[];
  readonly rows: Rows;
}

const waivedBy = (step: unknown): readonly string[] => listAt(step, 'waive').map(String);

/** What has lost the name of its policy counts against every policy, and for none. */
const rowsFor = (policy: KubeObject, step: unknown, { rows }: AdviceFacts): Rows => {
  const namespace = namespaceOf(policy);
  const all = namespace === null ? [...rows.values()].flat() : (rows.get(namespace) ?? []);
  const own = all.filter(({ action = '' }) => at(step, action) !== undefined);
  return [
    ...own.filter(({ subject }) => subject === nameOf(policy)),
    ...own
      .filter(({ subject }) => subject === '')
      .map(({ time, subject, counts: { againstAuto, againstWaiver } }) => ({
        time,
        subject,
        counts: { againstAuto, againstWaiver },
      })),
  ];
};

const whyNoEdit = (policy: KubeObject, facts: AdviceFacts): string | undefined => {
  if (!facts.isComplete) return 'a part of the record could not be read';
  if (namespaceOf(policy) === null && !facts.hasAllNamespaces)
    return 'the policy applies to other namespaces too: the report on all of them (-A) has the edit, if they support it';
  return modeOf(policy) === textAt(policy, 'spec', 'mode')
    ? undefined
    : `the operator or the namespace limits the mode to ${modeOf(policy)}`;
};

const verdictOn = ({ mode, rows, waived }: Step, obstacle: string | undefined) => {
  const no = (why: string) => ({ isReady: false, why });
  if (mode === 'DryRun')
    return no('a dry run does not show that a fix helps: use mode Approve first');
  const all = sumOf<RemedyCounter>(rows);
  const { forAuto = 0, againstAuto = 0, approved = 0, helped = 0, automatic = 0 } = all;
  const { forWaiver = 0, againstWaiver = 0 } = sumOf<RemedyCounter>(coveredBy(waived, rows));
  const good = forAuto + forWaiver;
  const total = good + againstAuto + againstWaiver + (waived.length > 0 ? lostSetbacks(rows) : 0);
  if (total === 0)
    return no(
      approved > 0 && helped > automatic
        ? 'its fixes would have needed approval in mode Auto too, because none was known to be safe'
        : 'no approved fix has helped yet',
    );
  const record = `${good} of ${counted(total, 'action')} that Auto would run alone helped after approval`;
  const shortfall = shortfallOf(good, total);
  if (shortfall) return no(`${record}; ${shortfall}`);
  return obstacle === undefined ? { isReady: true, why: record } : no(`${record}, but ${obstacle}`);
};

const reasonsFor = (step: string, waivers: readonly WaiverAdvice[]): readonly string[] =>
  waivers.flatMap(({ reason, steps }) => (steps.includes(step) ? reason : []));

const aimOf = (policy: KubeObject, ready: readonly string[], earned: readonly WaiverAdvice[]) => {
  const aims = [
    earned.length > 0 && `waive ${earned.map(({ reason }) => reason).join(' and ')}`,
    ready.length > 0 && `let ${ready.join(' and ')} run without approval`,
  ];
  const reach = namespaceOf(policy) === null ? ' in every namespace of the policy' : '';
  return `To ${aims.filter(Boolean).join(', and to ')}${reach}`;
};

// Helm and kubectl read YAML 1.1, in which a step named `no` is false.
const yamlOf = (value: object) => stringify(value, { version: '1.1', lineWidth: 0 }).trimEnd();

/** If a step is ready, the policy goes to Auto, so every other step is pinned to the mode that it has now. */
const editOf = (
  policy: KubeObject,
  ready: readonly string[],
  earned: readonly WaiverAdvice[],
): PolicyEdit => {
  const { name, namespace } = policy.metadata;
  const [raises, waives] = [ready.length > 0, earned.length > 0];
  const actions = listAt(policy, 'spec', 'actions').map((step) => {
    const { name: stepName, mode: own, ...rest } = Object(step);
    const added = reasonsFor(stepName, earned);
    const pinned = ready.includes(stepName) ? 'Auto' : modeOfStep(policy, step);
    return {
      name: stepName,
      mode: raises ? pinned : own,
      ...rest,
      ...(added.length > 0 && { waive: [...waivedBy(step), ...added] }),
    };
  });
  const aim = aimOf(policy, ready, earned);
  if (isRenderedByChart(policy)) {
    const stepModes = Object.fromEntries(actions.map((step) => [step.name, step.mode]));
    // Helm replaces a list, so it has the present waivers too.
    const waive = [...new Set(actions.flatMap(waivedBy))];
    return {
      how: `${aim}, add this to the values of the chart:`,
      yaml: yamlOf({
        recommendedPolicy: { ...(raises && { mode: 'Auto', stepModes }), ...(waives && { waive }) },
      }),
    };
  }
  const changed = [raises && 'modes', waives && 'waivers'].filter(Boolean).join(' and ');
  return {
    how: `${aim}, merge this into the policy in Git. Only the ${changed} change:`,
    yaml: yamlOf({
      apiVersion: API_VERSION,
      kind: kindOf(policy),
      metadata: { name, namespace },
      spec: { ...(raises && { mode: 'Auto' }), actions },
    }),
  };
};

/** The chart has one list of waivers for all steps. */
const scopesOf = (policy: KubeObject, steps: readonly Step[]): readonly WaiverScope[] =>
  isRenderedByChart(policy)
    ? [{ steps, waived: steps.flatMap(({ waived }) => waived) }]
    : steps.map((step) => ({ steps: [step], waived: step.waived }));

const adviceOn = (policy: KubeObject, facts: AdviceFacts): ModeAdvice => {
  const obstacle = whyNoEdit(policy, facts);
  const all = listAt(policy, 'spec', 'actions')
    .filter((step) => !at(step, 'triggers'))
    .map((step) => ({
      name: textAt(step, 'name'),
      mode: modeOfStep(policy, step),
      waived: waivedBy(step),
      rows: rowsFor(policy, step, facts),
    }));
  const waivers = scopesOf(policy, all).flatMap((scope) => waiverAdvice(scope, obstacle));
  const earned = waivers.filter(({ state }) => state === 'Earned');
  const asking = all.filter(
    ({ mode, rows }) =>
      (mode === 'Approve' || mode === 'DryRun') && sumOf<RemedyCounter>(rows).proposed,
  );
  const readyWith = (added: readonly WaiverAdvice[]) =>
    asking
      .map((step) => ({ ...step, waived: [...step.waived, ...reasonsFor(step.name, added)] }))
      .flatMap((step) => (verdictOn(step, obstacle).isReady ? step.name : []));
  const [ready, readyThen] = [readyWith([]), readyWith(earned)];
  return {
    namespace: namespaceOf(policy),
    policy: nameOf(policy),
    steps: asking.map((step) => {
      const { isReady, why } = verdictOn(step, obstacle);
      const hint =
        !isReady && readyThen.includes(step.name) ? '. With the waiver, it is ready' : '';
      return { name: step.name, isReady, why: why + hint };
    }),
    edit: ready.length > 0 ? editOf(policy, ready, []) : null,
    waivers,
    waiverEdit: earned.length > 0 ? editOf(policy, readyThen, earned) : null,
  };
};

/** Advises on the steps that have a record. The mode and the waivers of a rule are left to its author. */
export const modeAdvice = (
  policies: readonly KubeObject[],
  facts: AdviceFacts,
): readonly ModeAdvice[] =>
  [...new Map(policies.map((each) => [`${namespaceOf(each)} ${nameOf(each)}`, each])).values()]
    .map((policy) => adviceOn(policy, facts))
    .filter(({ steps, waivers }) => steps.length + waivers.length > 0);
