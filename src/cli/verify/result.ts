// SPDX-License-Identifier: Apache-2.0
/** The output of `verify` as data: the report, with the file and line of each field that it names. */
import {
  type Edit,
  type Field,
  type Finding,
  type Fix,
  objectText,
  pathText,
  type Unchecked,
} from '../../control/verify/finding.ts';
import { isUsable } from '../../control/verify/inventory.ts';
import type { Manifest } from '../../control/verify/manifest.ts';
import type { Report } from '../../control/verify/report.ts';
import type { DocumentError, Place, Written } from './documents.ts';

/** A field with its place. Objects of a cluster have line 0, and their kind and name as the file. */
type Located<T extends Field> = Omit<T, 'object' | 'path'> &
  Place & { readonly object: string; readonly field: string };

/** A finding as it is printed. */
export type LocatedFinding = Located<Omit<Finding, 'workloads' | 'policies' | 'fix'>> & {
  readonly workloads: readonly string[];
  readonly policies: readonly string[];
  readonly fix?: Omit<Fix, 'edits'> & { readonly edits: readonly Located<Edit>[] };
};

/** What `verify -o json` prints. */
export interface Result extends Omit<Report, 'findings' | 'unchecked'> {
  readonly files: number;
  readonly objects: number;
  /** What the API server or the operator would reject. These always fail the command. */
  readonly faults: readonly DocumentError[];
  /** Kinds that `--cluster` was not allowed to list. */
  readonly unread: readonly string[];
  readonly unchecked: readonly Located<Unchecked>[];
  /** True if the input has rules and no workloads. That is inconclusive, but does not fail `--strict`. */
  readonly isRulesAlone: boolean;
  /** Warnings and notes. */
  readonly findings: readonly LocatedFinding[];
}

/** What fails the command, besides faults. */
export interface Strictness {
  readonly isStrict: boolean;
  /** True if what was not checked does not fail `--strict`. */
  readonly areGapsAccepted: boolean;
}

/** Orders by file and line. */
export const byPlace = (a: Place, b: Place): number =>
  (a.file < b.file ? -1 : a.file > b.file ? 1 : 0) || a.line - b.line;

/** Adds files and lines, and sorts by them: warnings first. */
export const locate = (
  { findings, unchecked }: Report,
  sources: readonly (Manifest & Pick<Written, 'placeOf'>)[],
): Pick<Result, 'findings' | 'unchecked'> => {
  const copies = Map.groupBy([...sources.filter(isUsable), ...sources], ({ id }) => objectText(id));
  const located = <T extends Field>({ object: id, path, ...rest }: T): Located<T> => {
    const object = objectText(id);
    const place = copies.get(object)?.[0]?.placeOf(path) ?? { file: object, line: 0 };
    return { ...place, object, field: pathText(path), ...rest };
  };
  const sorted = findings
    .map(({ workloads, policies, fix, ...finding }) => ({
      ...located(finding),
      workloads: workloads.map(objectText),
      policies: policies.map(objectText),
      ...(fix && { fix: { ...fix, edits: fix.edits.map(located) } }),
    }))
    .toSorted((a, b) => Number(a.level === 'note') - Number(b.level === 'note') || byPlace(a, b));
  return { findings: sorted, unchecked: unchecked.map(located).toSorted(byPlace) };
};

/** Why the input as a whole was not checked, one sentence each. */
export const generalGaps = ({ workloads, unread, isRulesAlone }: Result): readonly string[] => [
  ...(workloads.some(({ isAssumed }) => !isAssumed)
    ? []
    : [
        isRulesAlone
          ? 'No workload was explored, only the rules by themselves: add the workloads that they act on'
          : 'No workload was explored: no policy, InvariantSpec or autoscaler selects one of the input',
      ]),
  ...(unread.length > 0 ? [`Not allowed to list, so not considered: ${unread.join(', ')}`] : []),
];
