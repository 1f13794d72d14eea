// SPDX-License-Identifier: Apache-2.0
/**
 * The operator's side of a revert that the approver's `helm` carries out. Its first two intents only read, and so date
 * the rollback: `awaitHelm` lets the plugin start, and `helmDone` follows the plugin's report. Restarts come after them.
 */

import {
  because,
  type Clauses,
  present,
} from '../../../../../base/domain/actions/approval-case.ts';
import { isHelmVerb } from '../../../../../base/domain/actions/revert.ts';
import { RECORDS } from '../../../../../kubernetes/objects/healing-action.ts';
import { parseHealingApproval } from '../../../../../kubernetes/objects/parse-kinds.ts';
import { nameList } from '../../../../safety/object-names.ts';
import type { Action, SettleInput, SettleResult } from '../../../execute/action.ts';
import { doneTimes } from '../../../execute/protocol/record.ts';
import { placeOf } from './adapters.ts';
import type { RevertParams } from './params.ts';
import type { RevertInput } from './pods.ts';

type Revert = Action<'revert', RevertParams>;
type Requests = Pick<Action, 'request' | 'probe'>;

/** Helm takes seconds, but waits five minutes for a hook before the rollback, and as long for one after it. */
const REPORT_MINUTES = 11;
const POLL_MS = 2_000;

const awaitsReport = (record: SettleInput['record']): boolean =>
  record.spec.revert?.helm !== undefined && doneTimes(record).length === 1;

/** Waits for the report of whoever has approved. The admission policy has checked the name in it. */
const settleHelm = ({ record, followed, nowMs }: SettleInput): SettleResult => {
  const { metadata, spec, status } = record;
  const { name, approver } = status?.approval ?? {};
  const { revision, outcome } =
    (followed?.['approvals'] ?? [])
      .map((each) => parseHealingApproval(each)?.spec)
      .find(
        (each) => each?.helm?.outcome && each.helm.approval === name && each.approver === approver,
      )?.helm ?? {};
  if (outcome === 'Done') return { kind: 'settled' };
  const failed = { kind: 'ended', phase: 'Failed' } as const;
  // This reason counts as no attempt, so approval may be requested again.
  if (outcome === 'NotRun')
    return { ...failed, reason: 'TargetChanged', message: 'the plugin stopped before it ran helm' };
  const release = spec.revert?.helm?.release;
  const place = `-n ${metadata.namespace}`;
  const advice = `so the release may be half restored: check \`helm history ${release} ${place}\``;
  if (outcome === 'Failed') {
    const message = `\`helm rollback ${release} ${revision} ${place}\` has failed for ${approver}, ${advice}`;
    return { ...failed, reason: 'Refused', message };
  }
  if (nowMs < Date.parse(status?.actedAt ?? '') + REPORT_MINUTES * 60_000)
    return { kind: 'waiting', what: 'helm has not ended', keepWaiting: true, againInMs: POLL_MS };
  const message = `the plugin of ${approver} has not reported on helm for ${REPORT_MINUTES} minutes, ${advice}`;
  return { ...failed, reason: 'Timeout', message };
};

const withHelmIntents = ({ request, probe }: Requests): Requests => ({
  request: (intent, target, sending) =>
    isHelmVerb(intent.verb)
      ? { ...placeOf({ ...target.workload, namespace: target.namespace }), verb: 'get' }
      : request(intent, target, sending),
  // Neither has an effect. The first must still be sent, or it would count as the work of another client.
  probe: (intent, object) => {
    if (!isHelmVerb(intent.verb)) return probe(intent, object);
    return intent.seq === 0 ? 'notDone' : 'done';
  },
});

const withHelmReason =
  (whyAsk: (facts: RevertInput) => Clauses) =>
  (facts: RevertInput): Clauses => {
    const { release, unrestorable = [] } = facts.revert?.helm ?? {};
    if (release === undefined) return whyAsk(facts);
    const objects = nameList(unrestorable.map((each) => each.replace('/', ' '))) || 'all of it';
    const hasSecret = unrestorable.some((each) => each.startsWith('Secret/'));
    const { true: first = [], false: rest = [] } = Object.groupBy(
      present(whyAsk(facts)).filter(({ isPlan }) => !isPlan),
      ({ reason }) => String(reason === 'OpensAccess' || reason === 'UndoesDeploy'),
    );
    // A phone shows only the first lines.
    return [
      ...first,
      because('NeedsHelm', hasSecret && 'if a password was rotated, the old one returns'),
      because(
        'NeedsHelm',
        `Homeostat cannot restore ${objects}, so the plugin shows a preview, and then rolls all of release ${release} back with your own helm`,
      ),
      ...rest,
    ];
  };

export const byHelm = (plain: Revert): Revert => ({
  ...plain,
  ...withHelmIntents(plain),
  withValues: (values) => {
    const bound = plain.withValues?.(values) ?? plain;
    // Helm's own writes must not be taken for another deploy, or for an overwrite.
    return values.helm ? withHelmIntents(bound) : bound;
  },
  whyAsk: withHelmReason((facts) => plain.whyAsk?.(facts) ?? []),
  ...(plain.asRule && { asRule: { ...plain.asRule, risks: withHelmReason(plain.asRule.risks) } }),
  ownSpec: (facts) => {
    const own = plain.ownSpec?.(facts) ?? {};
    const { helm } = facts.revert ?? {};
    return helm && own.revert
      ? { ...own, revert: { ...own.revert, kind: 'Helm', name: helm.release, helm } }
      : own;
  },
  follows: (record) =>
    awaitsReport(record)
      ? {
          approvals: {
            ...RECORDS,
            resource: 'healingapprovals',
            namespace: record.metadata.namespace,
          },
        }
      : {},
  settle: (input) => (awaitsReport(input.record) ? settleHelm(input) : plain.settle(input)),
  undo: {
    ...plain.undo,
    intents: (facts) => (facts.revert?.helm ? [] : (plain.undo.intents?.(facts) ?? [])),
  },
});
