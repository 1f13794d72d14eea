// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { formats } from '../../../../src/control/notifications/formats/index.ts';
import type { Notification } from '../../../../src/control/notifications/notification.ts';
import { LOST_UPDATE, POOL_DEADLOCK } from '../../../fixtures/console/findings.ts';
import { ofLength } from '../../../length.ts';

const NOW = Date.parse('2026-06-01T03:00:00Z');
const address = { url: 'https://receiver.test/hook', authorization: 'Bearer secret' };
const question = {
  action: 'leaks-1',
  what: 'restart of pod web-1',
  until: '2026-06-02T03:00:00Z',
  approve: [
    'kubectl homeostat approve healingaction/leaks-1 -n shop',
    'echo yes | kubectl create -f -',
  ],
  reject: [
    'kubectl homeostat reject healingaction/leaks-1 -n shop',
    'echo no | kubectl create -f -',
  ],
};
const notice: Notification = {
  id: 'problem-1',
  news: 'Found',
  severity: 'warning',
  impactLevel: 'AtRisk',
  cluster: 'prod',
  namespace: 'shop',
  isBack: false,
  workload: { kind: 'Deployment', name: 'web' },
  foundBy: 'HealingPolicy leaks',
  cause: 'MemoryLeak',
  summary: 'app grows',
  doing: 'Cooldown',
  headline: 'Memory leak in web',
  impact: 'None.',
  response: 'Nothing.',
  todo: 'Wait.',
  commands: [],
  evidence: [],
  pods: ['web-1'],
  incidents: ['memory-leak-1'],
  startedAtMs: NOW - 60_000,
  endedAtMs: null,
  questions: [],
};
const FIRING = { kind: 'Found', endedAtMs: null, severity: 'warning' } as const;
const bodyOf = (
  format: keyof typeof formats,
  change: Partial<Notification> = {},
  thread = '',
  // biome-ignore lint/suspicious/noExplicitAny: JSON of every format
): any => {
  const own = format === 'alertmanager' && { alerts: [FIRING] };
  return formats[format].post({ ...notice, ...own, ...change }, address, thread, NOW).body;
};

describe('a concurrency finding', () => {
  it('is sent as data, and as text with its certainty, its cycle or its two traces', () => {
    const concurrency = [POOL_DEADLOCK, LOST_UPDATE];
    const body = bodyOf('webhook', { concurrency });
    expect(body.concurrency).toEqual(concurrency);
    expect(body.text).toMatch(/proven.*\n.*x2k4p.*orders-db.*orders-db.*x2k4p/);
    const { text } = bodyOf('slack', { concurrency: [LOST_UPDATE] });
    for (const part of ['suspected', '4bf92f3577b34da6', '0af7651916cd43dd', LOST_UPDATE.caveat])
      expect(text).toContain(part);
  });

  it('never presents a route as a command', () => {
    const concurrency = [{ ...LOST_UPDATE, subject: 'kubectl delete namespace shop' }];
    expect(bodyOf('slack', { concurrency }).text).not.toContain('`kubectl delete');
  });
});

describe('slack', () => {
  it('shows texts of users as they are: no markup, mention, link or picture', () => {
    const summary =
      '<!channel> <@U1> & *bold* _it_ `code` ~no~ @here :tada: [a](https://x.test)\n> quote';
    const { text } = bodyOf('slack', { summary });
    const [, , line] = text.split('\n');
    expect(line).not.toMatch(/[<>]|@(?=here)|:tada:|\]\(|https:\/\/|\*bold\*|`code`/);
    const shown = line.replaceAll('\u200b', '').replaceAll('&lt;', '<').replaceAll('&gt;', '>');
    expect(shown.replaceAll('&amp;', '&')).toBe(
      `Cause: ${summary.replace('\n', String.raw`\u{a}`)}`,
    );
  });

  it('never lets a text begin anything, whatever stands in it', async () => {
    await fc.assert(
      fc.property(
        fc.string({ unit: fc.constantFrom(...'<>&!@*_~`:/[]()ab\n\u202e') }),
        (summary) => {
          const line = bodyOf('slack', { summary }).text.split('\n')[1];
          if (summary !== '') expect(line).not.toMatch(/[<>\u202e]|[*_~`@\]](?!\u200b)|:\/\//);
        },
      ),
    );
  });

  it('holds the commands of a question in a block that can be copied', () => {
    const { text } = bodyOf('slack', { news: 'Asked', questions: [question] });
    expect(text).toContain(`\`\`\`\n${question.approve[0]}\n${question.reject[0]}\n\`\`\``);
    expect(text).not.toContain('kubectl create');
  });

  it.each([
    'To the one before: `kubectl rollout undo deployment/web -n shop --to-revision=1`; more',
    'run `etcdctl member add etcd-1 --learner --peer-urls=http://etcd-1:2380`, then start it',
    `left behind: kubectl patch hpa/web --type=json -p '[{"op":"remove","path":"/a~1b_c"}]'`,
  ])('leaves the command in a sentence as it is: %s', (doing) => {
    const [command] = /(?:kubectl|etcdctl) [^`]+/.exec(doing) ?? [];
    const long = `${'*'.repeat(2_000)}: ${doing}`;
    for (const each of [doing, long])
      expect(bodyOf('slack', { response: each }).text).toContain(`\`${command}\``);
    const quoting = { summary: doing, impact: doing, todo: doing, evidence: [doing] };
    expect(bodyOf('slack', quoting).text).not.toContain(`\`${command}\``);
  });

  it('keeps any text inert and within the limit, and cuts no command', async () => {
    const unit = fc.constantFrom(...'<>&@*_`[]( a😀', '`kubectl ', ': kubectl ', '://', '@here');
    const text = fc
      .tuple(fc.string({ unit }), fc.constantFrom(1, 300))
      .map(([some, times]) => some.repeat(times));
    await fc.assert(
      fc.property(text, text, fc.nat(16), (summary, doing, count) => {
        const questions = Array.from({ length: count }, () => ({ ...question, what: doing }));
        const sent: string = bodyOf('slack', { summary, response: doing, questions }).text;
        expect(sent.length).toBeLessThanOrEqual(4_000);
        expect(sent.isWellFormed()).toBe(true);
        expect(sent).not.toMatch(/[<>]|&(?!amp;|lt;|gt;)|(?<!\w)@here|:\/\/|\]\(/);
        const shown = sent.split(`\`\`\`\n${question.approve[0]}\n${question.reject[0]}\n\`\`\``);
        expect(shown.length - 1 + Number(/^(\d+) more:/m.exec(sent)?.[1] ?? 0)).toBe(count);
      }),
    );
  });

  it('answers in the thread, where its like has one', () => {
    const ts = formats.slack.threadOf?.('{"ok":true,"ts":"1503435956.000247"}') as string;
    expect(bodyOf('slack', { news: 'Resolved' }, ts)).toMatchObject({
      thread_ts: '1503435956.000247',
      reply_broadcast: false,
    });
    expect(bodyOf('slack', { news: 'Asked' }, ts)).toMatchObject({ reply_broadcast: true });
    expect(formats.slack.threadOf?.('ok')).toBe('');
    expect(() => formats.slack.threadOf?.('{"ok":false,"error":"channel_not_found"}')).toThrow(
      'Slack returned channel_not_found',
    );
    expect(() => formats.slack.threadOf?.('{"ok":false,"error":"see https://x"}')).toThrow(
      /returned no$/,
    );
  });
});

describe('alertmanager', () => {
  it('sends the alerts that it is given, and dates an end back for a clock that is behind', () => {
    const alerts = [FIRING, { kind: 'Asked', endedAtMs: NOW, severity: 'error' }] as const;
    const [firing, ended, other] = bodyOf('alertmanager', { alerts, startedAtMs: NOW });
    expect([firing.labels.alertname, ended.labels.alertname, other]).toEqual([
      'HomeostatProblem',
      'HomeostatApprovalNeeded',
      undefined,
    ]);
    expect(Date.parse(firing.endsAt)).toBeGreaterThan(NOW);
    expect(Date.parse(ended.endsAt)).toBeLessThan(NOW);
    expect(Date.parse(ended.startsAt)).toBeLessThanOrEqual(Date.parse(ended.endsAt));
  });

  it('keeps a text of users on its line, and short', () => {
    const [{ annotations }] = bodyOf('alertmanager', { summary: 'a\n'.repeat(1_000) });
    const lines = annotations.description.split('\n');
    expect([lines.length, Buffer.byteLength(lines[0]) <= 1_024]).toEqual([6, true]);
  });

  it('speaks to the API and not to the page', () => {
    const { url } = formats.alertmanager.post(notice, { url: 'http://am.test/am/' }, '', NOW);
    expect(url).toBe('http://am.test/am/api/v2/alerts');
  });
});

const LINK = 'https://console.test/#/incidents/shop/memory-leak-1?request=1&id=2';
const hostile = fc
  .tuple(
    fc.string({ unit: fc.constantFrom(...'"\\\n\u202e*_ a😀漢', '{{DATE(', '<at>', '](', '://') }),
    fc.constantFrom(1, 400),
  )
  .map(([some, times]) => some.repeat(times));
const crowded = fc.tuple(hostile, hostile, fc.nat(20)).map(([text, other, count]) => ({
  link: LINK,
  headline: text,
  summary: other,
  impact: text,
  todo: other,
  evidence: [text, other],
  questions: Array.from({ length: count }, () => ({ ...question, what: text, effect: other })),
  decisions: Array.from({ length: count }, () => ({
    decision: 'Reject' as const,
    result: 'Rejected' as const,
    approver: text,
    reason: other,
    what: text,
    outcome: other,
  })),
}));
const numRuns = ofLength(25, 500);

describe('a link', () => {
  it.each(Object.keys(formats) as (keyof typeof formats)[])(
    'is whole in %s, whatever else is said',
    async (format) => {
      await fc.assert(
        fc.property(crowded, (change) => {
          const body = bodyOf(format, change);
          expect(JSON.stringify(body).replaceAll('&amp;', '&')).toContain(LINK);
          if (format === 'slack') expect(body.text.length).toBeLessThanOrEqual(4_000);
        }),
        { numRuns: ofLength(5, 200) },
      );
    },
  );

  it('comes after the deadline and the effect of a request, and before its details', () => {
    const questions = [{ ...question, effect: 'It restarts.' }];
    const { text } = bodyOf('slack', { news: 'Asked', link: LINK, questions, evidence: ['More.'] });
    expect(text).toMatch(
      /^.*\nImpact: .*\n.*\n.*\nTo do: .*\n.*It restarts\.\n<https:[^|]+\|.*>\nEvidence/,
    );
  });
});

describe('teams', () => {
  /** Every object of a card. */
  const nodesOf = (value: unknown): Record<string, unknown>[] =>
    typeof value === 'object' && value !== null
      ? [value as Record<string, unknown>, ...Object.values(value).flatMap(nodesOf)]
      : [];

  it('has text only where no Markdown is read, starts nothing with it, and keeps to 28 KB', async () => {
    await fc.assert(
      fc.property(crowded, (change) => {
        const body = bodyOf('teams', change);
        expect(2 * Buffer.byteLength(JSON.stringify(body))).toBeLessThanOrEqual(28_000);
        const runs = nodesOf(body).filter((node) => 'text' in node);
        expect(new Set(runs.map(({ type }) => type))).toEqual(new Set(['TextRun']));
        const texts = runs.map(({ text }) => text);
        expect(texts.join('\n')).not.toMatch(/\{\{|<at>|\]\(|:\/\/|\u202e/);
        expect(texts.join('').isWellFormed()).toBe(true);
        if (change.questions.length > 0) expect(texts).toContain(question.approve[0]);
      }),
      { numRuns },
    );
  });

  it('drops a command rather than cutting it', () => {
    const response = `${'a'.repeat(960)}: kubectl delete pod web-1 --dry-run=server -n shop`;
    expect(JSON.stringify(bodyOf('teams', { response }))).not.toContain('kubectl delete');
  });
});

describe('pagerduty', () => {
  it('keeps the summary and the event within their limits', async () => {
    await fc.assert(
      fc.property(crowded, (change) => {
        const body = bodyOf('pagerduty', change);
        expect(body.payload.summary).toMatch(/^.{1,1024}$/u);
        expect(Buffer.byteLength(JSON.stringify(body))).toBeLessThan(512_000);
      }),
      { numRuns },
    );
  });
});

describe('webhook', () => {
  it('is plain JSON with a key for all that belongs together', () => {
    expect(bodyOf('webhook', { news: 'Resolved', endedAtMs: NOW })).toEqual({
      version: '1',
      status: 'resolved',
      impactLevel: 'AtRisk',
      news: 'Resolved',
      severity: 'warning',
      id: 'problem-1',
      cluster: 'prod',
      namespace: 'shop',
      workload: { kind: 'Deployment', name: 'web' },
      isBack: false,
      foundBy: 'HealingPolicy leaks',
      cause: 'MemoryLeak',
      summary: 'app grows',
      doing: 'Cooldown',
      pods: ['web-1'],
      incidents: ['memory-leak-1'],
      questions: [],
      startedAt: '2026-06-01T02:59:00.000Z',
      endedAt: '2026-06-01T03:00:00.000Z',
      headline: 'Memory leak in web',
      impact: 'None.',
      response: 'Nothing.',
      todo: 'Wait.',
      commands: [],
      evidence: [],
      title: '[prod] Resolved: Memory leak in web (Deployment shop/web)',
      text: expect.stringMatching(
        /^Impact: None.\nCause: app grows\nDone: Nothing.\nTo do: Wait.\n/,
      ),
    });
  });

  it.each(['NoLongerObserved', 'Merged'] as const)('does not call %s resolved', (outcome) => {
    expect(bodyOf('webhook', { news: 'Resolved', outcome }).title).not.toContain('Resolved');
  });

  it('calls a problem resolved if only the reason for its end is in doubt', () => {
    const ending = { outcome: 'NoLongerObserved', outcomeDoubt: 'FixUnknown' } as const;
    const body = bodyOf('webhook', { news: 'Resolved', ...ending });
    expect(body).toMatchObject({ ...ending, title: expect.stringContaining('Resolved') });
  });
});
