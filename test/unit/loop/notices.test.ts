// SPDX-License-Identifier: Apache-2.0
// What there is to tell follows from incidents alone: here people, receivers and whole nights are made up.
import fc from 'fast-check';
import { afterEach, describe, expect, it } from 'vitest';
import { watchedState } from '../../../src/backtest/watched-state.ts';
import type { ApiRequest } from '../../../src/domain/cluster.ts';
import { noTracer } from '../../../src/instrumentation/trace.ts';
import { Notices } from '../../../src/loop/notices.ts';
import type { LoopPorts } from '../../../src/loop/ports.ts';
import type { Post, PostReply } from '../../../src/notices/notice.ts';
import { parseReceivers } from '../../../src/notices/receivers.ts';
import { ModelApiServer } from '../../../src/simulate/api-server.ts';
import { VirtualClock } from '../../../src/simulate/virtual-clock.ts';
import { ofLength } from '../../length.ts';
import { silentLog } from '../../rig/silent-log.ts';

const SECOND = 1_000;
const MINUTE = 60 * SECOND;
const HOUR = 60 * MINUTE;
const INCIDENTS = { group: 'homeostat.dev', resource: 'incidents' } as const;
const TAKEN: PostReply = { kind: 'taken', body: '' };

interface Step {
  readonly minutes: number;
  readonly opens: boolean;
  readonly changesLeader: boolean;
}

/** Incidents that somebody else opens and closes, and operators that tell of them. */
class Night {
  readonly clock = new VirtualClock();
  readonly server = new ModelApiServer(this.clock);
  readonly posts: { readonly post: Post; readonly atMs: number }[] = [];
  readonly results: string[] = [];
  answer: (post: Post) => PostReply = () => TAKEN;
  /** How long a receiver takes for its answer. */
  answerMs = 0;
  /** False: the API server takes no status. */
  isWritable = true;
  file = parseReceivers('receivers: [{ name: all, webhook: { url: "http://receiver.test" } }]');
  #term = new AbortController();
  readonly #everyMs: number;
  #count = 0;

  /** @param everyMs time between two rounds */
  constructor(everyMs = 10 * SECOND) {
    this.#everyMs = everyMs;
    this.lead();
  }

  /** Lets another operator lead, which knows nothing but what stands in the cluster. */
  lead(): void {
    this.#term.abort();
    this.#term = new AbortController();
    const { signal } = this.#term;
    const port = this.server.portFor('operator');
    const ports = {
      ...{ clock: this.clock, state: watchedState(this.server), log: silentLog, tracer: noTracer },
      leadership: { mayWrite: () => !signal.aborted },
      events: { emit: () => undefined },
      observer: { noticed: (_: string, result: string) => this.results.push(result) },
      cluster: {
        send: (request: ApiRequest) =>
          this.isWritable ? port.send(request) : Promise.resolve({ kind: 'notSent', message: '' }),
      },
      mailRoom: {
        receivers: () => Promise.resolve(this.file),
        post: async (post: Post) => {
          this.posts.push({ post, atMs: this.clock.monoMs() });
          if (this.answerMs > 0) await this.clock.sleep(this.answerMs, signal);
          return this.answer(post);
        },
      },
    } as unknown as LoopPorts;
    const notices = new Notices(ports);
    void (async () => {
      while (!signal.aborted) {
        notices.round(signal);
        await this.clock.sleep(this.#everyMs, signal);
      }
    })();
  }

  stop(): void {
    this.#term.abort();
  }

  /** Writes the status of one incident of a pod; a new one is made. */
  say(name: string, status: object, workload = 'web'): void {
    const place = { name, namespace: 'shop' };
    const before = this.server.find(INCIDENTS, place);
    const now = new Date(this.clock.wallMs()).toISOString();
    const { closedAt: _, ...kept } = { openedAt: now, ...before?.status };
    this.server.put(INCIDENTS, {
      ...{ apiVersion: 'homeostat.dev/v1alpha1', kind: 'Incident', metadata: place },
      spec: {
        ...{ detector: 'MemoryLeak', trigger: 'leak' },
        policyRef: { name: 'leaks', uid: 'policy-1', generation: 1 },
        subject: {
          workload: { apiVersion: 'apps/v1', kind: 'Deployment', name: workload, uid: workload },
          ...{ pod: { name: `pod-${name}`, uid: name }, container: 'app', restartCount: 0 },
        },
      },
      status: { ...kept, ...status },
    });
  }

  open(name: string, workload?: string): void {
    this.say(name, { state: 'Open', reason: 'Cooldown' }, workload);
  }

  close(name: string, state = 'Resolved'): void {
    const closedAt = new Date(this.clock.wallMs()).toISOString();
    this.say(name, { state, reason: 'Effective', closedAt });
  }

  closeAll(): void {
    for (const { metadata } of this.server.peek(INCIDENTS)) this.close(metadata.name);
  }

  /** Lets one more incident open or all close, perhaps another leader come, and some time pass. */
  async pass({ opens, changesLeader, minutes }: Step): Promise<void> {
    this.#count += 1;
    if (opens) this.open(`incident-${this.#count}`);
    else this.closeAll();
    if (changesLeader) this.lead();
    await this.clock.advance(minutes * MINUTE);
  }

  // biome-ignore lint/suspicious/noExplicitAny: JSON of three formats
  bodies(): any[] {
    return this.posts.map(({ post }) => post.body);
  }

  news(): readonly string[] {
    return this.bodies().map(({ news }) => news);
  }
}

describe('Notices', () => {
  let night: Night;
  afterEach(() => night.stop());

  it('tells each problem once to a receiver that takes longer than a look', async () => {
    night = new Night(SECOND);
    night.answerMs = 3 * SECOND;
    for (const name of ['a', 'b', 'c']) night.open(name, name);
    await night.clock.advance(MINUTE);
    expect(night.bodies().map(({ workload }) => workload.name)).toEqual(['a', 'b', 'c']);
  });

  it('tells of a problem and of its end once the workload has been quiet', async () => {
    night = new Night();
    for (const name of ['a', 'b', 'c']) night.open(name);
    await night.clock.advance(MINUTE);
    expect(night.news()).toEqual(['Found']);
    expect(night.bodies()[0].pods).toEqual(['pod-a', 'pod-b', 'pod-c']);
    for (const name of ['a', 'b', 'c']) night.close(name);
    await night.clock.advance(9 * MINUTE);
    expect(night.news()).toEqual(['Found']);
    await night.clock.advance(2 * MINUTE);
    expect(night.news()).toEqual(['Found', 'Resolved']);
    await night.clock.advance(2 * HOUR);
    expect(night.news()).toHaveLength(2);
  });

  it('never sends ten messages of one leak, whatever comes and goes and whoever leads', async () => {
    const step = fc.record({
      minutes: fc.integer({ min: 1, max: 90 }),
      opens: fc.boolean(),
      changesLeader: fc.boolean(),
    });
    await fc.assert(
      fc.asyncProperty(fc.array(step, { minLength: 5, maxLength: 10 }), async (steps) => {
        night = new Night(MINUTE);
        for (const each of steps) await night.pass(each);
        night.closeAll();
        await night.clock.advance(13 * HOUR);
        const news = night.news();
        expect(news.length).toBeLessThanOrEqual(4);
        expect(news.at(-1)).toBe(steps.some(({ opens }) => opens) ? 'Resolved' : undefined);
        expect(news.some((each, i) => each === news[i + 1])).toBe(false);
        night.stop();
      }),
      { numRuns: ofLength(10, 300) },
    );
  });

  it('says that a person is needed, at once, and then is silent', async () => {
    night = new Night();
    night.open('a');
    await night.clock.advance(MINUTE);
    night.close('a', 'Escalated');
    await night.clock.advance(MINUTE);
    expect(night.news()).toEqual(['Found', 'Escalated']);
    night.lead();
    night.open('b');
    night.close('b', 'Escalated');
    await night.clock.advance(30 * HOUR);
    expect(night.news()).toEqual(['Found', 'Escalated']);
    night.open('c');
    await night.clock.advance(MINUTE);
    expect(night.news()).toEqual(['Found', 'Escalated', 'Found']);
  });

  it('sends nothing more before it is written down, and the next leader repeats only what is not', async () => {
    night = new Night();
    night.isWritable = false;
    night.open('a');
    night.open('b', 'api');
    await night.clock.advance(10 * MINUTE);
    expect(night.news()).toEqual(['Found']);
    night.isWritable = true;
    await night.clock.advance(MINUTE);
    expect(night.news()).toEqual(['Found', 'Found']);
    night.lead();
    await night.clock.advance(10 * MINUTE);
    expect(night.news()).toHaveLength(2);
  });

  it('tries again ever more rarely, tells others meanwhile, and gives up after a day', async () => {
    night = new Night();
    const refused = (post: Post): boolean => JSON.stringify(post.body).includes('shop/web');
    night.answer = (post) =>
      refused(post) ? { kind: 'failed', message: 'HTTP 400', retryAfterMs: null } : TAKEN;
    night.open('a');
    await night.clock.advance(MINUTE);
    night.open('b', 'api');
    await night.clock.advance(26 * HOUR);
    const tried = night.posts.filter(({ post }) => refused(post)).map(({ atMs }) => atMs);
    const pauses = tried.slice(1).map((atMs, i) => atMs - (tried[i] ?? 0));
    expect(pauses[0]).toBe(10 * SECOND);
    expect(Math.max(...pauses)).toBe(5 * MINUTE);
    expect(night.results.filter((result) => result === 'givenUp')).toHaveLength(1);
    expect(tried.at(-1)).toBeLessThan(24.2 * HOUR);
    expect(night.posts.length - tried.length).toBe(1);
    expect(
      night.server.find(INCIDENTS, { namespace: 'shop', name: 'a' })?.status.notices.all,
    ).toMatchObject({ news: 'Found', failure: { message: 'given up: HTTP 400' } });
  });

  it('tells each receiver of its namespaces only, and not of what was over before it came', async () => {
    night = new Night();
    const url = 'http://receiver.test';
    night.file = parseReceivers(
      JSON.stringify({ receivers: [{ name: 'other', namespaces: ['bank'], webhook: { url } }] }),
    );
    night.open('a');
    await night.clock.advance(HOUR);
    night.close('a');
    await night.clock.advance(HOUR);
    night.file = parseReceivers(JSON.stringify({ receivers: [{ name: 'new', webhook: { url } }] }));
    await night.clock.advance(HOUR);
    expect(night.posts).toEqual([]);
  });

  it('renews an alert until its end, for Alertmanager forgets', async () => {
    night = new Night();
    night.file = parseReceivers(
      'receivers: [{ name: am, alertmanager: { url: "http://alertmanager.test/" } }]',
    );
    night.open('a');
    await night.clock.advance(21 * MINUTE);
    expect(night.posts).toHaveLength(5);
    const active = () =>
      night
        .bodies()
        .at(-1)
        .filter(({ endsAt }: { endsAt: string }) => Date.parse(endsAt) > night.clock.wallMs())
        .map(({ labels }: { labels: { alertname: string } }) => labels.alertname);
    expect(active()).toEqual(['HomeostatProblem']);
    night.close('a', 'Escalated');
    await night.clock.advance(MINUTE);
    expect(active()).toEqual(['HomeostatPersonNeeded']);
    await night.clock.advance(13 * HOUR);
    const { length } = night.posts;
    await night.clock.advance(HOUR);
    expect(night.posts).toHaveLength(length);
  });
});
