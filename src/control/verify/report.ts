// SPDX-License-Identifier: Apache-2.0
/** Runs all checks on a set of objects. Pure: the command line and the operator's worker thread both call it. */
import { configurationFindings } from './configuration/findings.ts';
import {
  type Finding,
  type ObjectId,
  objectText,
  type Unchecked,
  type Verdict,
} from './finding.ts';
import {
  type Circumstances,
  type Inventory,
  inventoriesOf,
  isUsable,
  manifestsOf,
} from './inventory.ts';
import { isKnownKind, isLive, type Manifest } from './manifest.ts';
import { OVERDUE } from './model-check.ts';
import { keepsOwnData } from './own-data.ts';
import type { Violation } from './properties/violation.ts';
import { ruleFindings } from './remediation-rules.ts';
import { type Checked, type Repair, Repairs } from './repair.ts';
import { uncheckedIn } from './unchecked.ts';
import { contradictedIn, unreadableIn } from './unreadable.ts';

/** Limits of a check. */
export interface Budget {
  /** For each workload. */
  readonly maxStates: number;
  /** Polled during the search. Once it is true, the remaining workloads are inconclusive. */
  readonly isOverdue: () => boolean;
}

/** What was explored for one workload. */
export interface WorkloadResult {
  readonly workload: ObjectId;
  readonly policies: readonly ObjectId[];
  readonly verdict: Verdict;
  /** True if the input only refers to the workload, so that its pods were not explored. Its verdict is never `Holds`. */
  readonly isAssumed: boolean;
  /** True if the search reached a limit, could not begin, or left out what could change its verdict. */
  readonly isCutShort: boolean;
  /** The last of these, which no higher limit changes. */
  readonly isPartial?: true;
  readonly states: number;
  /** What the search covered, or why it ended early. */
  readonly bounds: string;
  /** Rules and steps that the model lacks, and values of patches and copies, each with the reason. */
  readonly notExplored: readonly { readonly object: ObjectId; readonly reason: string }[];
}

/** The result of all checks. */
export interface Report {
  readonly verdict: Verdict;
  readonly findings: readonly Finding[];
  readonly workloads: readonly WorkloadResult[];
  /** What makes the verdict inconclusive, besides the searches that ended early. */
  readonly unchecked: readonly Unchecked[];
  /** Workloads of the input that nothing selects. The verdict says nothing about them. */
  readonly unselected: readonly ObjectId[];
  /** How many objects of each kind no check reads: other kinds, and fragments such as Kustomize patches. */
  readonly skipped: Readonly<Record<string, number>>;
}

type Coverage = Pick<Report, 'workloads'> & { readonly unchecked: readonly unknown[] };

/** A warning is certain even if a search was cut short. */
const verdictOf = (findings: readonly Finding[], isWhole: boolean): Verdict => {
  if (findings.some(({ level }) => level === 'warning')) return 'Violated';
  return isWhole ? 'Holds' : 'Inconclusive';
};

/** Returns whether some workload of the input was explored, each to its end, and nothing was left unchecked. */
const isComplete = ({ workloads, unchecked }: Coverage): boolean =>
  workloads.some(({ isAssumed }) => !isAssumed) &&
  !workloads.some(({ isCutShort }) => isCutShort) &&
  unchecked.length === 0;

/** Returns the verdict of the searches alone, whatever the configuration. */
export const modelVerdictOf = (report: Coverage): Verdict => {
  if (report.workloads.some(({ verdict }) => verdict === 'Violated')) return 'Violated';
  return isComplete(report) ? 'Holds' : 'Inconclusive';
};

/** Without any of these, no property can be violated. */
const hasRules = ({ policies, invariants, autoscalers, verticalAutoscalers }: Inventory): boolean =>
  [policies, invariants, autoscalers, verticalAutoscalers].some(({ length }) => length > 0);

const idsOf = ({ policies }: Inventory): readonly ObjectId[] => policies.map(({ id }) => id);

/** A step is dead only if it is so for every workload of its policy. */
const isDeadEverywhere = (all: readonly Checked[], { key, object }: Violation): boolean =>
  all.every(
    ({ inventory, violations }) =>
      !inventory.policies.some(({ id }) => objectText(id) === objectText(object)) ||
      violations.some((each) => each.key === key),
  );

const NO_REPLICAS =
  '. More pods are not suggested: it keeps its own data, so they help only if the application replicates it';
const IF_REPLICATED = ', but only if its pods replicate their data or keep none';

const findingOf = (checked: Checked, violation: Violation, repair: Repair | null): Finding => {
  const { rule, level, object, path, message, counterexample, step } = violation;
  const isAvoidable = repair !== null && !repair.levers.includes('size');
  const { inventory } = checked;
  const isWithheld =
    repair === null && violation.levers.includes('size') && keepsOwnData(inventory);
  const isDoubtful =
    repair?.levers.includes('size') && inventory.workload.id.kind === 'StatefulSet';
  const description = `${repair?.description}${isDoubtful ? IF_REPLICATED : ''}`;
  return {
    rule,
    level: level === 'size' ? (isAvoidable ? 'warning' : 'note') : level,
    object,
    path,
    message: isWithheld ? message + NO_REPLICAS : message,
    workloads: [inventory.workload.id],
    policies: step === undefined || rule === 'Conflict' ? idsOf(inventory) : [step.policy],
    ...(counterexample && { counterexample }),
    ...(repair && { fix: { description, edits: repair.edits } }),
  };
};

const distinct = (ids: readonly ObjectId[]): readonly ObjectId[] => [
  ...new Map(ids.map((id) => [objectText(id), id])).values(),
];

/** One cause, such as a budget of zero, is reported once however many workloads it affects. */
const merged = (findings: readonly Finding[]): readonly Finding[] => {
  const causeOf = (finding: Finding): unknown => {
    const { rule, level, object, path, fix } = finding;
    if (rule === 'NeverFires') return JSON.stringify([rule, object, path]);
    if (fix === undefined) return finding;
    const edits = fix.edits.map((edit) => JSON.stringify(edit)).toSorted();
    return JSON.stringify([rule, level, edits, rule === 'Conflict' ? [] : [object, path]]);
  };
  return [...Map.groupBy(findings, causeOf).values()].map((same) => ({
    ...(same[0] as Finding),
    workloads: distinct(same.flatMap(({ workloads }) => workloads)),
    policies: distinct(same.flatMap(({ policies }) => policies)),
  }));
};

/** Model-checks each workload, and then spends the time that is left on fixes. */
const checkModels = (
  inventories: readonly Inventory[],
  repairs: Repairs,
  budget: Budget,
  copiesOf: (manifest: Manifest) => readonly Manifest[],
): Pick<Report, 'findings' | 'workloads'> => {
  const all = inventories.map((inventory) => repairs.check(inventory));
  const results = all.map((checked) => {
    const { inventory, states, notExplored } = checked;
    const violations = checked.violations.filter(
      (each) => each.rule !== 'NeverFires' || isDeadEverywhere(all, each),
    );
    const findings = violations.map((each) => findingOf(checked, each, repairs.of(checked, each)));
    // Whether such a violation is a warning is known only from its fix.
    const isUndecided = violations.some(({ level }) => level === 'size') && budget.isOverdue();
    const isCutShort = !checked.isComplete || isUndecided || Boolean(checked.partial);
    const result: WorkloadResult = {
      workload: inventory.workload.id,
      policies: idsOf(inventory),
      verdict: verdictOf(findings, !isCutShort && !inventory.isAssumed),
      isAssumed: inventory.isAssumed,
      isCutShort,
      ...(checked.partial && { isPartial: true }),
      states,
      notExplored: [
        ...notExplored,
        ...manifestsOf(inventory).flatMap((each) => contradictedIn(each, copiesOf(each))),
      ],
      bounds: isUndecided ? OVERDUE : (checked.isComplete && checked.partial) || checked.bounds,
    };
    return { findings, result };
  });
  return {
    findings: merged(results.flatMap(({ findings }) => findings)),
    workloads: results.map(({ result }) => result),
  };
};

/** Finds configuration that defeats healing, and keeps the fixes that harm no workload. */
const checkConfiguration = (
  inventories: readonly Inventory[],
  repairs: Repairs,
  known: readonly Finding[],
): readonly Finding[] => {
  const byId = new Map(inventories.map((each) => [each.workload.id, each]));
  return merged(configurationFindings(inventories, known)).map((finding) => {
    const { fix, ...rest } = finding;
    const inventory = byId.get(finding.workloads[0] as ObjectId) as Inventory;
    const harmed = fix && repairs.harmedBy(repairs.check(inventory), fix.edits);
    if (harmed === undefined) return finding;
    const why = `the usual one could not be shown to be safe for ${objectText(harmed.workload.id)}`;
    return { ...rest, message: `${rest.message}. No fix is suggested: ${why}` };
  });
};

/** Checks the objects together. @param isWanted selects the workloads to check */
export const checkManifests = (
  manifests: readonly Manifest[],
  circumstances: Circumstances,
  budget: Budget,
  isWanted = hasRules,
): Report => {
  const all = inventoriesOf(manifests, circumstances);
  const inventories = all.filter(isWanted);
  const unreadableOf = (each: Inventory) => manifestsOf(each).flatMap(unreadableIn);
  const readable = inventories.filter((each) => unreadableOf(each).length === 0);
  const named = Map.groupBy(manifests.filter(isKnownKind), ({ id }) => `${id.kind} ${id.name}`);
  // A patch often names no namespace.
  const copiesOf = ({ id, raw }: Manifest) =>
    (named.get(`${id.kind} ${id.name}`) ?? []).filter(
      (each) =>
        each.raw !== raw &&
        (each.id.namespace === id.namespace || (!isUsable(each) && !isLive(each))),
    );
  const gaps = [
    ...uncheckedIn(manifests, all, circumstances),
    ...inventories.flatMap(unreadableOf),
  ];
  const unchecked = [...new Map(gaps.map((each) => [JSON.stringify(each), each])).values()];
  const repairs = new Repairs({ manifests, inventories: all, circumstances }, budget);
  const { findings: modelled, workloads } = checkModels(inventories, repairs, budget, copiesOf);
  const findings = [
    ...modelled,
    ...checkConfiguration(readable, repairs, modelled),
    ...ruleFindings(manifests, readable, circumstances),
  ];
  const others = manifests.filter((each) => !isUsable(each));
  const skipped = [...Map.groupBy(others, ({ id }) => id.kind)].map(([kind, { length }]) => [
    kind,
    length,
  ]);
  return {
    verdict: verdictOf(findings, isComplete({ workloads, unchecked })),
    findings,
    workloads,
    unchecked,
    unselected: all
      .filter((each) => !each.isAssumed && !isWanted(each))
      .map(({ workload }) => workload.id),
    skipped: Object.fromEntries(skipped),
  };
};
