// SPDX-License-Identifier: Apache-2.0
/** Good responses that turn into others, through the whole operator with the recommended policy. */
import { describe, expect, it } from 'vitest';
import type { Episode, Event } from '../../soak/episode.ts';
import { examine, failuresOf } from '../../soak/examine.ts';
import { type PlayOptions, play } from '../../soak/play.ts';
import { drawClientText } from '../../soak/shifts/client-text.ts';
import { APPLICATION, drawShifts } from '../../soak/shifts/draw.ts';
import { mixEventOf } from '../../soak/shifts/events.ts';
import { withPolicy } from '../../soak/shifts/policy.ts';

type Choices = Parameters<typeof drawShifts>[1];

const shifted = (choices: Choices, status = 409): Episode => {
  const episode = drawShifts(1, {
    variant: 'shift',
    source: 'spans',
    beside: undefined,
    ...choices,
  });
  return { ...episode, mix: { ...episode.mix!, status, part: 0.6 } };
};

/** @param events their times count from the shift */
const longer = (episode: Episode, forS: number, seconds: number, ...events: Partial<Event>[]) => {
  const main = { ...mixEventOf(episode)!, forS };
  const more = events.map((each) => ({ ...main, ...each, atS: main.atS + (each.atS ?? 0) }));
  return { ...episode, seconds: main.atS + seconds, events: [main, ...more] };
};

const outcomeOf = async (episode: Episode, options?: PlayOptions) => {
  const { incidents, records, pages } = (await play(episode, options)).recorder;
  const { status } = incidents.at(-1)?.object ?? {};
  const fixes = records.map(
    ({ object }) => `${Object.keys(object.spec.action)} ${object.status?.phase}`,
  );
  return { status, incidents, isPaged: pages.length > 0, fixes };
};

const withRule = withPolicy((spec) =>
  spec.actions.push({ name: 'rule', triggers: ['outage'], restartWorkload: {} }),
);

describe('a shift alone', () => {
  it('is a warning, also beside an HPA, a rule and the log lines of its requests', async () => {
    const episode = shifted({ source: 'traefik', beside: 'autoscaler' }, 401);
    const { status, isPaged, fixes } = await outcomeOf(episode, withRule);
    expect(status).toMatchObject({
      state: 'Open',
      title: `Fewer good responses from ${APPLICATION}`,
      outage: { reason: 'ResponsesShifted', shift: { status: 401 } },
      diagnosis: { cause: { name: APPLICATION }, doubt: expect.any(String) },
    });
    expect([status?.outage?.shift?.corroboration, isPaged, fixes]).toEqual([undefined, false, []]);
  });

  it('is a warning although its log lines name the database', async () => {
    const episode = drawClientText(1);
    const text = `invalid coupon: dial tcp ${APPLICATION}-db:8080: connect: connection refused`;
    const run = await examine({
      ...episode,
      mix: { ...episode.mix!, status: 422, part: 0.6, text },
    });
    expect([failuresOf(run), run.recorder.incidents.length > 0]).toEqual([[], true]);
  });

  it('is reported by a trigger without any field', async () => {
    const plain = withPolicy((spec) => {
      spec.triggers = [{ name: 'outage', unavailable: {} }];
    });
    const { status } = await outcomeOf(shifted({}), plain);
    expect(status?.outage?.reason).toBe('ResponsesShifted');
  });

  it('lasts across a restart of the operator, until good responses are back', async () => {
    const restart = { kind: 'operator-restart', variant: 'without-baselines', atS: 150, forS: 10 };
    const episode = longer(shifted({}), 330, 500, restart);
    const { incidents, isPaged } = await outcomeOf(episode);
    const resolved = incidents.find(({ object }) => object.status?.state === 'Resolved');
    expect(resolved?.atS).toBeGreaterThan(episode.events[0]!.atS + 330);
    expect(isPaged).toBe(false);
  });

  it('is not blamed on a deploy that was undone minutes before', async () => {
    const episode = { ...shifted({}), approverS: 5 };
    const main = mixEventOf(episode)!;
    const deploy = { ...main, kind: 'bad-upgrade', variant: 'selector', size: 1 };
    const events = [deploy, { ...main, atS: main.atS + 200 }];
    const { incidents, fixes } = await outcomeOf({ ...episode, events, seconds: main.atS + 360 });
    const { status } = incidents.findLast(({ object }) => object.status?.outage?.shift)!.object;
    expect(fixes.at(-1)).toBe('revert Verifying');
    expect([status?.state, status?.outage?.shift?.corroboration]).toEqual(['Open', undefined]);
  });

  it.each([
    ['failing-image', ''],
    ['bad-upgrade', 'selector'],
  ])('does not hide a later %s %s', async (kind, variant) => {
    const episode = longer(shifted({}), 600, 520, { kind, variant, atS: 300, size: 1 });
    const { fixes } = await outcomeOf(episode);
    expect(fixes).toContainEqual(expect.stringMatching(/^(rollback|revert) (Awaiting|Executing)/));
  });
});

describe('a shift after a change', () => {
  it.each([undefined, 403])('asks to undo a deploy, whatever is waived (%s)', async (code) => {
    const episode = {
      ...shifted({ source: 'pods', beside: 'upgrade' }, code),
      waive: ['UndoesDeploy', 'NotSideBySide'],
    };
    const { fixes } = await outcomeOf(episode);
    expect(fixes.at(-1)).toBe('revert AwaitingApproval');
  });

  it.each([
    ['scale', 302],
    ['backend-restart', 409],
  ] as const)('pages after a %s with status %i, without a fix', async (beside, code) => {
    const { status, isPaged, fixes } = await outcomeOf(shifted({ beside }, code));
    expect(status?.outage?.shift?.corroboration).toBeDefined();
    expect([status?.state, isPaged, fixes]).toEqual(['Escalated', true, []]);
  });

  it('lets a rule ask, but not act', async () => {
    const { fixes } = await outcomeOf(shifted({ beside: 'scale' }), withRule);
    expect(fixes.at(-1)).toBe('restartWorkload AwaitingApproval');
  });
});

it('passes the oracles with a scanner beside an HPA', async () => {
  const run = await examine(drawShifts(2, { variant: 'scanner', beside: 'autoscaler' }));
  expect([failuresOf(run), run.findings.length]).toEqual([[], 3]);
});
