// SPDX-License-Identifier: Apache-2.0

import type { Health } from '../../../model/parts.ts';
import {
  harmText,
  type ModeAdvice,
  type ReasonTotals,
  type RecurringWorkload,
  type RemedyTotals,
  type TrackRecordReport,
  WAIVER_STATES,
} from '../../../model/track-record.ts';
import { capitalized } from '../../format.ts';
import { Breakdown } from '../../ui/bars.tsx';
import { Card } from '../../ui/card.tsx';
import { Command } from '../../ui/command.tsx';
import { Disclosure } from '../../ui/disclosure.tsx';
import { Prose } from '../../ui/prose.tsx';
import { Status } from '../../ui/status.tsx';
import { type Column, Omitted, Table } from '../../ui/table.tsx';

const MAX = { remedies: 12, reasons: 12, advice: 5 } as const;
const HINT = 'Select a namespace to see fewer.';

/** Counters with their labels. */
type Parts<K> = readonly (readonly [K, string, Health])[];

const ENDINGS = [
  ['healed', 'healed', 'ok'],
  ['goneByItself', 'gone by itself', 'neutral'],
  ['fixedBySomeone', 'fixed by someone', 'warning'],
  ['unknown', 'unknown', 'unknown'],
  ['open', 'open', 'critical'],
] as const;

const DECISIONS = [
  ['automatic', 'automatic', 'ok'],
  ['approved', 'approved', 'ok'],
  ['rejected', 'rejected', 'critical'],
  ['expired', 'expired', 'warning'],
  ['withdrawn', 'withdrawn', 'neutral'],
] as const;

const EFFECTS = [
  ['helped', 'helped', 'ok'],
  ['notHelped', 'did not help', 'critical'],
  ['inconclusive', 'unknown', 'unknown'],
] as const;

const DRY_RUNS = [
  ['sameFix', 'same fix by hand', 'ok'],
  ['otherFix', 'other fix', 'warning'],
  ['noFix', 'gone by itself', 'neutral'],
  ['unknownFix', 'unknown', 'unknown'],
] as const;

const Shares = <K extends string>(props: {
  title?: string;
  parts: Parts<K>;
  counts: Readonly<Record<NoInfer<K>, number>>;
}) => {
  const shares = props.parts.map(([key, label, health]) => ({
    label,
    health,
    count: props.counts[key],
  }));
  return shares.some(({ count }) => count > 0) ? (
    <div class="stack tight">
      {props.title && <p class="muted">{props.title}</p>}
      <Breakdown shares={shares} />
    </div>
  ) : null;
};

const Remedy = ({ totals }: { totals: RemedyTotals }) => (
  <div class="remedy">
    <div>
      <h3>
        {totals.action} in {totals.namespace}
      </h3>
      <p class="muted">{totals.proposed} proposed</p>
      {totals.proposed > totals.dryRuns + totals.automatic && (
        <p class="muted">Harm while waiting for approval: {harmText(totals)}</p>
      )}
    </div>
    <Shares title="Decisions" parts={DECISIONS} counts={totals} />
    <Shares title="Results" parts={EFFECTS} counts={totals} />
    <Shares title="After a dry run" parts={DRY_RUNS} counts={totals} />
  </div>
);

const WAIVER_HEALTH = {
  Earned: 'ok',
  NotEarned: 'neutral',
  Waived: 'ok',
  DoesBadly: 'warning',
} as const;

const Verdict = ({ health, text, why }: { health: Health; text: string; why: string }) => (
  <div>
    <Status health={health} text={text} isPlain />
    <p class="muted">
      <Prose text={`${capitalized(why)}.`} />
    </p>
  </div>
);

const Advice = ({ namespace, policy, steps, waivers, ...edits }: ModeAdvice) => {
  const edit = edits.waiverEdit ?? edits.edit;
  return (
    <div class="stack tight">
      <h3>{namespace === null ? policy : `${policy} in ${namespace}`}</h3>
      {steps.map(({ name, isReady, why }) => (
        <Verdict
          key={name}
          health={isReady ? 'ok' : 'neutral'}
          text={`${name}: ${isReady ? 'ready' : 'not ready'}`}
          why={why}
        />
      ))}
      {waivers.map(({ reason, steps: names, state, why }) => (
        <Verdict
          key={`${reason} ${names}`}
          health={WAIVER_HEALTH[state]}
          text={`Waiver of ${reason}: ${WAIVER_STATES[state]}`}
          why={`For ${names.join(' and ')}, ${why}`}
        />
      ))}
      {edit && (
        <Disclosure summary="Show the edit">
          {() => (
            <div class="stack tight">
              <p>{edit.how}</p>
              <Command text={edit.yaml} isYaml />
            </div>
          )}
        </Disclosure>
      )}
    </div>
  );
};

/** Those that have an edit or a waiver that does badly come first. */
const rankOf = ({ edit, waiverEdit, waivers }: ModeAdvice): number =>
  Number(!edit && !waiverEdit && waivers.every(({ state }) => state !== 'DoesBadly'));

const REASONS: readonly Column<ReasonTotals>[] = [
  {
    title: 'Reason',
    onPhone: 'bare',
    cell: ({ namespace, reason }) => `${reason} in ${namespace}`,
  },
  { title: 'Waivable', cell: ({ isWaivable }) => (isWaivable ? 'yes' : 'no') },
  ...(
    [
      ['Actions', 'proposed'],
      ['Waived', 'automatic'],
      ['Approved', 'approved'],
      ['Rejected', 'rejected'],
      ['Helped', 'helped'],
      ['Did not help', 'notHelped'],
      ['Unknown', 'inconclusive'],
    ] as const
  ).map(
    ([title, key]): Column<ReasonTotals> => ({ title, kind: 'number', cell: (row) => row[key] }),
  ),
];

const RECURRING: readonly Column<RecurringWorkload>[] = [
  {
    title: 'Workload',
    onPhone: 'bare',
    cell: ({ namespace, workload }) => `${workload} in ${namespace}`,
  },
  { title: 'Occurrences', kind: 'number', cell: ({ occurrences }) => occurrences },
  { title: 'Incidents', kind: 'number', cell: ({ incidents }) => incidents },
];

/** The totals of the selected namespaces, and the steps that they would let run alone. */
export const TrackRecord = ({
  days,
  since,
  summary,
  incidents,
  remedies,
  reasons,
  recurring,
  advice,
  faults,
}: TrackRecordReport & { faults: string | undefined }) =>
  since === null ? null : (
    <>
      <Card
        title="Track record"
        aside={
          <span class="muted">
            Since {since}, kept for {days} days
          </span>
        }
      >
        <p class="cause">{summary}</p>
        <Shares parts={ENDINGS} counts={incidents} />
        {faults && <p>{faults}</p>}
        {remedies
          .toSorted((a, b) => b.proposed - a.proposed)
          .slice(0, MAX.remedies)
          .map((each) => (
            <Remedy key={`${each.namespace}/${each.action}`} totals={each} />
          ))}
        <Omitted count={remedies.length - MAX.remedies} hint={HINT} />
      </Card>
      {reasons.length > 0 && (
        <Card title="Reasons to ask">
          <Table
            label="Reasons to ask"
            columns={REASONS}
            rows={reasons.toSorted((a, b) => b.proposed - a.proposed).slice(0, MAX.reasons)}
            omitted={reasons.length - MAX.reasons}
            hint={HINT}
          />
        </Card>
      )}
      <div class="columns">
        <Card title="Steps that could run alone">
          {advice
            .toSorted((a, b) => rankOf(a) - rankOf(b))
            .slice(0, MAX.advice)
            .map((each) => (
              <Advice key={`${each.namespace}/${each.policy}`} {...each} />
            ))}
          {advice.length === 0 && <p class="empty">No step in mode Approve has a record.</p>}
          <Omitted count={advice.length - MAX.advice} hint={HINT} />
        </Card>
        <Card title="Recurring problems">
          <Table
            label="Recurring problems"
            columns={RECURRING}
            rows={recurring}
            empty="No workload has had a problem twice."
          />
        </Card>
      </div>
    </>
  );
