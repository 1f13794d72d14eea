// SPDX-License-Identifier: Apache-2.0
// Rules that undo a deploy whose fault only an alert shows.

import { describe, expect, it } from 'vitest';
import { IS_LONG } from '../../length.ts';
import { say } from '../../model/people.ts';
import { GitTool } from '../gitops/git-tool.ts';
import { chartOf, contentOf, liveContent, upgrade } from './chart-stage.ts';
import { GOOD, MAPS, ours, type RevertStage } from './revert-stage.ts';
import { RESTART, RuleStage } from './rule-stage.ts';

const undo = (action: string, params: object = {}) => ({
  name: action,
  triggers: ['stuck'],
  mode: 'Auto',
  [action]: { ...(action === 'revert' && { healthyFor: '20s' }), ...params },
});

const finish = async ({ stage, alerts }: RuleStage): Promise<void> => {
  await stage.run(150, () => stage.action);
  expect(stage.action, stage.incident.message).toBeDefined();
  if ((await stage.run(5)).action.phase === 'AwaitingApproval') say(stage.server, stage.records[0]);
  await stage.run(150, () => stage.action.phase === 'Verifying');
  alerts?.clear();
  await stage.run(150, () => stage.action.finishedAt);
};

describe('a rule with `revert`', () => {
  const edited = async (seconds: number) => {
    const rules = await RuleStage.of([undo('revert'), RESTART]);
    rules.stage.edit({ LOG: 'b' });
    rules.stage.restartPods();
    await rules.stage.run(seconds);
    await rules.fire().run(180, () => rules.stage.action?.phase);
    return rules;
  };

  it('asks, and undoes an edit although its alert was pending for minutes', async () => {
    const rules = await edited(240);
    expect(rules.results).toEqual(['revert AwaitingApproval']);
    await finish(rules);
    expect([rules.results, rules.stage.get(MAPS).data]).toEqual([
      ['revert Succeeded Effective'],
      { URL: GOOD, LOG: 'a' },
    ]);
  });

  it('is followed by the next step if it does not help', async () => {
    const rules = await edited(30);
    await rules.stage.decide();
    expect(rules.results).toEqual(['revert Failed Ineffective', expect.stringMatching(/^restart/)]);
  });

  it.runIf(IS_LONG)('leaves an edit that is over half an hour old', async () => {
    expect((await edited(1_830)).results).toEqual([expect.stringMatching(/^restart/)]);
  });

  it('is taken back before the next step, if more requests fail since', async () => {
    const { stage } = await edited(30);
    stage.afterWrite = () => {
      const [{ metadata, status }] = stage.records;
      if (status.phase !== 'Failed' || status.verification.worsened) return;
      stage.server.update(ours('healingactions'), metadata, (next) => {
        next.status.verification.worsened = { beforePercent: 10, afterPercent: 90 };
      });
    };
    await stage.decide();
    expect(stage.records[1].spec.revert.takesBack).toBe(stage.records[0].metadata.name);
    await stage.decide();
    expect([stage.get(MAPS).data.LOG, stage.records.length]).toEqual(['b', 2]);
  });

  it('does nothing once its alert has ended', async () => {
    const rules = await edited(30);
    rules.alerts?.clear();
    await (await rules.stage.run(10)).decide();
    expect([rules.results, rules.stage.changed]).toEqual([['revert Blocked SignalCleared'], []]);
  });

  it('leaves an edit that came after the alert', async () => {
    const rules = await RuleStage.of([undo('revert')]);
    (await rules.fire().run(30)).edit({ LOG: 'b' });
    rules.stage.restartPods();
    expect((await rules.stage.run(100)).records).toEqual([]);
  });

  it('undoes the deploy of a chart in all workloads that share its settings', async () => {
    const rules = await RuleStage.of([undo('revert')]);
    const [good, bad] = [chartOf(2, 1), chartOf(2, 2)];
    await upgrade(rules.stage, good).run(90);
    await upgrade(rules.stage, bad).run(30);
    rules.fire({}, 'app-0');
    await finish(rules);
    expect(rules.results).toEqual(['revert Succeeded Effective']);
    expect(liveContent(rules.stage, good)).toEqual(good.map(contentOf));
  });
});

describe('a rule under Git', () => {
  const released = async (kind: 'Application' | 'Kustomization', steps: readonly object[]) => {
    let tool!: GitTool;
    const prepare = (stage: RevertStage) => {
      tool = Object.assign(new GitTool(stage, kind), { hasToken: true });
    };
    const rules = await RuleStage.of(steps, { prepare });
    tool.commit({ Deployment: { image: 'web:2' } });
    await rules.stage.run(30);
    return { rules, tool, stage: rules.fire() };
  };

  it.each([
    ['rollback', 'Kustomization'],
    ['rollback', 'Application'],
    ['revert', 'Kustomization'],
  ] as const)('with %s suspends the %s until Git has a fix', async (action, kind) => {
    const step = undo(action, { git: 'Suspend', pullRequest: true });
    const { rules, tool, stage } = await released(kind, [step, RESTART]);
    await finish(rules);
    const image = () => stage.cluster.templateOf('web').spec.containers[0].image;
    expect([rules.results, image(), tool.applied, tool.pullRequests.size]).toEqual([
      [`${action} Succeeded Effective`],
      'web:1',
      ['Deployment'],
      1,
    ]);
    tool.commit({ Deployment: { image: 'web:3' } });
    await stage.run(60, () => image() === 'web:3');
    expect([image(), tool.suspended]).toEqual(['web:3', []]);
  });

  const ASKING = undo('rollback', { pullRequest: true });
  it.each([
    ['it asks for one', [ASKING], 1],
    ['it is only tried out', [{ ...ASKING, mode: 'DryRun' }], 0],
    [
      'another step asks',
      [undo('rollback'), { name: 'other', rollback: { pullRequest: true } }],
      0,
    ],
  ])('opens a pull request by its own settings, if %s', async (_, steps, count) => {
    const { tool, stage } = await released('Kustomization', steps);
    await stage.run(60);
    expect([stage.incident.reason, tool.pullRequests.size]).toEqual(['OwnedByGit', count]);
  });
});
