// SPDX-License-Identifier: Apache-2.0
/** What a revert would leave of its deploy, although that may be the cause. Pure. */
import { keyOf } from '../../../../kubernetes/cache/changes/reach.ts';
import { at } from '../../../../kubernetes/objects/raw-json.ts';
import { isSameDeploy, writeOf } from '../../execute/shared/deploy/halves.ts';
import { ownerStep, undoWhole } from '../../execute/shared/deploy/owner-command.ts';
import { checksumAt, pathsIn } from './fields.ts';
import { editsOf, type Facts } from './pods.ts';

export const stepOfOwner = ({ revert, read }: Facts) =>
  ownerStep(
    revert?.live[0] ?? at(read, 'workload'),
    (revert?.leftOut ?? revert?.edits[0])?.manager ?? '',
  );

/** The Incident may find it after the revert was planned. */
const otherSuspect = ({ revert, deploy }: Facts): string | undefined => {
  const edits = revert?.edits ?? [];
  const row = deploy?.suspects.find(
    (each) =>
      each.operation !== 'Created' &&
      edits.every(({ object }) => keyOf(object) !== keyOf(each)) &&
      edits.some((edit) => isSameDeploy(edit, writeOf(each))),
  );
  return row && `${row.kind} ${row.name}`;
};

/** With the previous checksum in place, the owner's rollback of the Secret would restart no pod. */
const changedSecret = (facts: Facts): string | undefined =>
  editsOf(facts)
    .flatMap(pathsIn)
    .some((path) => checksumAt(path) === 'Secret')
    ? 'the checksum of a Secret'
    : undefined;

export const otherHalf = (facts: Facts): string | null => {
  const other = facts.revert?.leftOut?.what ?? otherSuspect(facts) ?? changedSecret(facts);
  return other === undefined
    ? null
    : `${facts.revert?.summary}, but the same deploy changed ${other}, which a revert cannot undo with it, so ${undoWhole(stepOfOwner(facts))}`;
};
