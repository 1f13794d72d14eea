// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { stepMode } from '../../../src/api/step-mode.ts';
import { Cluster } from '../../../src/cli/cluster.ts';
import { report } from '../../../src/cli/commands/report.ts';
import { Page } from '../../../src/cli/page.ts';
import type { Asked } from '../../../src/cli/subcommand.ts';
import { type ReportFacts, trackRecordReport } from '../../../src/console/views/track-record.ts';
import { healingPolicySpecSchema } from '../../../src/control/registered.ts';
import { textOf } from '../../docs/markdown.ts';
import { ASKING, MONTH, type REVERTS, recordOf } from '../../fixtures/console/track-record.ts';
import { CannedTransport, type Refusal } from './canned-cluster.ts';

const run = (refusals: Refusal[] = []) => {
  const transport: unknown = new CannedTransport(
    [
      ...['shop', 'bank'].map((each) => ({ in: 'trackrecords', object: { ...recordOf(each) } })),
      { in: 'healingpolicies', object: ASKING },
    ],
    refusals,
  );
  const cluster = new Cluster(transport as Cluster['transport'], { namespace: 'shop', server: '' });
  return report.run({
    cluster: async () => cluster,
    allNamespaces: false,
    now: MONTH.nowMs,
  } as Asked);
};

it('shows a tenant its own namespace, as text, JSON and Markdown', async () => {
  const answer = await run([{ path: /clusterhealingpolicies/, code: 403, message: 'forbidden' }]);
  expect(answer).toMatchObject({
    code: 0,
    data: { incidents: { total: 27, shareWithoutManualFix: 20 / 27 } },
  });
  expect(JSON.stringify(answer.data)).not.toContain('bank');
  const page = new Page({ width: 100, isColoured: false });
  answer.print(page, false);
  await expect(`${page}\n${answer.markdown?.()}\n`).toMatchFileSnapshot('golden/report.golden');
  const quoted = [...textOf('docs/howto/move-to-auto.md').matchAll(/```text\n(.*?)\n```/gs)];
  expect(quoted.map(([, block = '']) => `${page}`.includes(block))).toEqual([true, true]);
});

it('fails, and prints no edit, if a part cannot be read', async () => {
  const answer = await run([{ path: /healingactions/, code: 403, message: 'forbidden' }]);
  expect(answer).toMatchObject({ code: 1, data: { advice: [{ edit: null, waiverEdit: null }] } });
});

describe('the edit', () => {
  const editFor = (facts: Partial<ReportFacts>) =>
    parse(trackRecordReport({ ...MONTH, ...facts }).advice[0]!.edit?.yaml ?? 'null', {
      version: '1.1',
    });

  it('raises only the step that has earned it, and changes nothing but modes', () => {
    const [before, spec] = [{}, editFor({}).spec].map((patch) =>
      healingPolicySpecSchema.parse({ ...ASKING.spec, ...patch }),
    );
    const modes = ['rollback', 'restart', 'revert', 'resize'].map((id) =>
      stepMode(spec!.mode, { spec: spec! }, id),
    );
    expect(modes).toEqual(['Approve', 'Auto', 'Approve', 'DryRun']);
    expect(stepMode('DryRun', { spec: spec! }, 'restart')).toBe('DryRun');
    const rest = (value: unknown) =>
      JSON.stringify(value, (key, each) => (key === 'mode' ? undefined : each));
    expect(rest(spec)).toBe(rest(before));
  });

  const subject = 'ClusterHealingPolicy/h';
  const ofChart = {
    policies: [
      { ...ASKING, metadata: { name: 'h', labels: { 'app.kubernetes.io/name': 'homeostat' } } },
    ],
    records: [recordOf('shop', subject)],
  };

  it('is to the values, for the policy of the chart', () => {
    const stepModes = { back: 'Approve', restart: 'Auto', undo: 'Approve', no: 'DryRun' };
    expect(editFor(ofChart)).toEqual({ recommendedPolicy: { mode: 'Auto', stepModes } });
  });

  it.each(
    Object.entries({
      'too few fixes': { records: [recordOf('shop', undefined, { forAuto: 4 })] },
      'a setback': { records: [recordOf('shop', undefined, { againstAuto: 1 })] },
      'the record of a namesake': {
        records: [recordOf('shop', undefined, { forAuto: 1 }), recordOf('bank')],
      },
      'a cap on the mode': { policies: [{ ...ASKING, status: { effectiveMode: 'DryRun' } }] },
      'one namespace of a shared policy': { ...ofChart, hasAllNamespaces: false },
      'setbacks of a shared policy elsewhere': {
        ...ofChart,
        records: [...ofChart.records, recordOf('bank', subject, { againstAuto: 3 })],
      },
    }),
  )('is not printed for %s', (_, facts) => {
    expect(editFor(facts)).toBeNull();
  });
});

describe('a waiver', () => {
  const reverts = (...rows: typeof REVERTS) => ({
    records: [recordOf('shop', undefined, {}, rows)],
  });
  const row = (counts: Record<string, number>, ...reasons: string[]) => ({
    ...(reasons.length > 0 && { reasons }),
    counts: { proposed: 1, ...counts },
  });
  const withStep = (fields: object, mode = 'Approve') => ({
    ...ASKING,
    spec: {
      ...ASKING.spec,
      mode,
      actions: ASKING.spec.actions.map((step) => (step.revert ? { ...step, ...fields } : step)),
    },
  });
  const adviceFor = (facts: Partial<ReportFacts>) =>
    trackRecordReport({ ...MONTH, ...facts }).advice[0]!;
  const editFor = (facts: Partial<ReportFacts>) =>
    parse(adviceFor(facts).waiverEdit!.yaml, { version: '1.1' });
  const EARNED = row({ forWaiver: 6 }, 'UndoesDeploy');

  it('is counted by reason', () => {
    expect(trackRecordReport(MONTH).reasons).toMatchObject([
      { reason: 'MayBeIntended', isWaivable: false, proposed: 2, rejected: 2, helped: 0 },
      { reason: 'UndoesDeploy', isWaivable: true, proposed: 8, rejected: 2, helped: 6 },
    ]);
  });

  it('is in a valid policy after the edit, which raises its step and leaves nothing to do', () => {
    const patched = { ...ASKING.spec, ...editFor({}).spec };
    expect(
      healingPolicySpecSchema.parse(patched).actions.map(({ mode, waive }) => [mode, waive]),
    ).toEqual([
      ['Approve', undefined],
      ['Auto', undefined],
      ['Auto', ['UndoesDeploy']],
      ['DryRun', undefined],
    ]);
    expect(adviceFor({ policies: [{ ...ASKING, spec: patched }] })).toMatchObject({
      waivers: [{ reason: 'UndoesDeploy', steps: ['undo'], state: 'Waived' }],
      edit: null,
      waiverEdit: null,
    });
  });

  it('changes no mode where the step is in Auto, and keeps its other waivers', () => {
    const policy = withStep({ waive: ['RaisesMemory'] }, 'Auto');
    const both = row({ forWaiver: 5 }, 'RaisesMemory', 'UndoesDeploy');
    const { actions } = withStep({ waive: ['RaisesMemory', 'UndoesDeploy'] }).spec;
    expect(editFor({ policies: [policy], ...reverts(both) }).spec).toEqual({ actions });
  });

  it('raises no step whose other actions do badly', () => {
    const { actions } = editFor(reverts(EARNED, row({ againstAuto: 1 }))).spec;
    expect(actions[2]).toMatchObject({ mode: 'Approve', waive: ['UndoesDeploy'] });
  });

  const unnamed = recordOf('shop', '', {}, [row({ againstWaiver: 1 })]).status.remedies!.days.slice(
    -1,
  );
  const [named] = reverts(EARNED).records;
  const days = [...named!.status.remedies!.days, ...unnamed];

  it.each(
    Object.entries({
      'too few fixes': reverts(row({ forWaiver: 4 }, 'UndoesDeploy')),
      'a setback': reverts(EARNED, row({ againstWaiver: 1 }, 'UndoesDeploy')),
      'fixes that need a second waiver': reverts(
        row({ forWaiver: 9 }, 'RaisesMemory', 'UndoesDeploy'),
      ),
      'fixes with a reason that cannot be waived': reverts(
        row({ approved: 9, helped: 9 }, 'Migration', 'UndoesDeploy'),
      ),
      'fixes without recorded reasons': reverts(row({ approved: 9, helped: 9, forWaiver: 9 })),
      'a setback that has lost its policy': {
        records: [{ ...named!, status: { remedies: { recent: [], days } } }],
      },
      'the record of a namesake': { records: [...reverts().records, recordOf('bank')] },
      'a cap on the mode': { policies: [{ ...ASKING, status: { effectiveMode: 'DryRun' } }] },
    }),
  )('is not earned by %s', (_, facts) => {
    expect(adviceFor(facts).waiverEdit).toBeNull();
  });

  it('does badly if the actions that ran alone did', () => {
    const alone = row({ automatic: 3, helpedAlone: 1, againstWaiver: 2 }, 'UndoesDeploy');
    const policies = [withStep({ waive: ['UndoesDeploy'] }, 'Auto')];
    expect(adviceFor({ policies, ...reverts(EARNED, alone) }).waivers).toMatchObject([
      { state: 'DoesBadly' },
    ]);
  });

  it('counts for and against Auto once it is set', () => {
    const isReady = (fields: object, ...rows: typeof REVERTS) =>
      adviceFor({ policies: [withStep(fields)], ...reverts(...rows) }).steps[2]?.isReady;
    const waive = ['UndoesDeploy'];
    expect([isReady({}, EARNED), isReady({ waive }, EARNED)]).toEqual([false, true]);
    const mixed = [row({ forAuto: 9 }), row({ againstWaiver: 1 }, 'UndoesDeploy')];
    expect([isReady({}, ...mixed), isReady({ waive }, ...mixed)]).toEqual([true, false]);
  });

  it('of the chart is judged over all its namespaces, and keeps the present ones', () => {
    const actions = [
      ...ASKING.spec.actions,
      { name: 'more', raiseLimit: {}, waive: ['RaisesMemory'] },
    ];
    const metadata = { name: 'h', labels: { 'app.kubernetes.io/name': 'homeostat' } };
    const policies = [{ metadata, spec: { mode: 'Auto', actions } }];
    const of = (namespace: string, counts: Record<string, number>) =>
      recordOf(namespace, 'ClusterHealingPolicy/h', {}, [row(counts, 'UndoesDeploy')]);
    const records = [of('shop', { forWaiver: 3 }), of('bank', { forWaiver: 2 })];
    expect(editFor({ policies, records })).toEqual({
      recommendedPolicy: { waive: ['UndoesDeploy', 'RaisesMemory'] },
    });
    for (const facts of [
      { records, hasAllNamespaces: false },
      { records: [...records, of('lab', { againstWaiver: 1 })] },
    ])
      expect(adviceFor({ policies, ...facts }).waiverEdit).toBeNull();
  });
});
