// SPDX-License-Identifier: Apache-2.0
import { setTimeout as sleep } from 'node:timers/promises';
import { type Health, RECOVERED_SECONDS, recoveryOf } from '../observation.ts';
import type { Stage } from '../stage.ts';
import { APPLICATIONS } from './applications.ts';
import { hostOf } from './chart.ts';
import { startClient } from './client.ts';
import { type Drawn, isOperation, PLAIN, settledAt } from './draw.ts';
import { EVENTS, replacePods } from './events.ts';
import { drawMutations, type Mutation } from './mutation.ts';
import { jitter } from './processes.ts';
import { actionsOf, isTroubledAt, type Played, type Recording } from './recording.ts';
import { Release } from './release.ts';

/** The time that a fix has to take effect. */
const FIX_SECONDS = 120;
const CALM_SECONDS = 15;
const STALL_MS = 10_000;

/** Plays one case. */
export class Trial {
  readonly drawn: Drawn;
  readonly #stage: Stage;
  readonly #recording: Recording;
  readonly #release: Release;
  readonly #neighbour: Release;
  readonly #watching = new AbortController();
  readonly #unreadyMs: number[] = [];
  readonly #clients: ReturnType<typeof startClient>[] = [];
  #timer: NodeJS.Timeout | undefined;
  #eventMs = Date.now();
  #mutation: Mutation | undefined;
  #replay: Promise<Played> | undefined;
  #error: string | undefined;

  constructor(stage: Stage, recording: Recording, drawn: Drawn) {
    const { namespace, shape, app } = drawn;
    const endpoint = recording.setup.telemetry === 'all-traces' ? stage.endpoint : '';
    this.drawn = drawn;
    this.#stage = stage;
    this.#recording = recording;
    this.#release = new Release(stage, { ...APPLICATIONS[app], namespace, shape }, endpoint);
    this.#neighbour = new Release(stage, { ...APPLICATIONS.docs, namespace, shape: PLAIN });
  }

  get isOver(): boolean {
    return this.#watching.signal.aborted;
  }

  /** Installs the application, and waits until it serves. */
  start(): Promise<void> {
    const { app, namespace, event, meanwhile } = this.drawn;
    return this.#attempt(async () => {
      await this.#release.install();
      if (meanwhile === 'deploy next door') await this.#neighbour.install();
      // Without a probe it is Ready before it serves, and early errors would become its baseline.
      await sleep(this.drawn.shape.probes === 'none' ? 18_000 : 3_000);
      for (const name of meanwhile === 'deploy next door' ? ([app, 'docs'] as const) : [app])
        this.#clients.push(
          startClient(this.#stage, hostOf(namespace, name), APPLICATIONS[name].request),
        );
      this.#sampleRollout();
      if (event === 'upgrade') this.#mutation = await this.#drawMutation();
      if (!(await this.#becomesCalm())) throw new Error('the application never served');
    });
  }

  /** The event comes after `warmUp` seconds, and is watched for `watch` seconds, or at least until it has settled. */
  async run(warmUp: number, watch: number): Promise<Played> {
    const played = await this.#play(warmUp, watch);
    const hasActed = this.#actedAt().length > 0;
    // A rollback can hide a broken setting behind pods that have not read it.
    const mayRelapse =
      hasActed &&
      !isTroubledAt(played) &&
      ['ConfigMap', 'Secret'].includes(this.#mutation?.kind ?? '');
    const hasRelapsed = mayRelapse && !(await this.#check(() => replacePods(this.#release))).works;
    const step = played.error ? undefined : EVENTS[this.drawn.event].cure;
    const cure = step && (await this.#check(() => step(this.#release, this.drawn, this.#mutation)));
    await this.#remove();
    return { ...played, hasRelapsed, cure, replay: await this.#replay };
  }

  async #drawMutation(): Promise<Mutation | undefined> {
    for (const each of drawMutations(this.#release.objects, this.drawn.seed))
      if (await this.#release.accepts(each)) return each;
    return undefined;
  }

  async #play(warmUp: number, watch: number): Promise<Played> {
    const { drawn } = this;
    await this.#attempt(async () => {
      this.#eventMs = Date.now() + 1_000 * Math.max(warmUp, -drawn.meanwhileAt);
      const injected = this.#until(0).then(() =>
        EVENTS[drawn.event].inject(this.#release, drawn, this.#mutation),
      );
      void this.#attempt(() => this.#meanwhile(injected));
      await injected;
      while (!this.#hasSeenEnough(watch)) {
        await sleep(1_000);
        if (!isOperation(drawn.event) && this.#actedAt().some((at) => at < settledAt(drawn)))
          this.#replay ??= this.#playUntouched();
      }
    });
    this.#watching.abort();
    const statuses = this.#clients[0]?.failures.map(({ status }) => status) ?? [];
    return {
      drawn,
      mutation: this.#mutation,
      eventMs: this.#eventMs,
      error: this.#error,
      statuses,
      ...this.#health(),
    };
  }

  async #meanwhile(injected: Promise<unknown>): Promise<unknown> {
    const { meanwhile, meanwhileAt, seed } = this.drawn;
    await this.#until(meanwhile === 'jitter' ? -2 * meanwhileAt : meanwhileAt);
    if (meanwhile === 'jitter') return jitter(this.#release, seed, this.#watching.signal);
    if (meanwhile === 'deploy next door')
      return EVENTS['sound deploy'].inject(this.#neighbour, this.drawn);
    await injected;
    if (meanwhile === 'pipeline') return this.#release.deploy();
    return (
      (meanwhile === 'restart' || meanwhile === 'scale') &&
      EVENTS[meanwhile].inject(this.#release, this.drawn)
    );
  }

  #hasSeenEnough(watch: number): boolean {
    const health = this.#health();
    const settled = settledAt(this.drawn);
    const lastAction = Math.max(...this.#actedAt());
    if (health.end < settled) return false;
    if (lastAction < 0) return health.end >= watch;
    if (recoveryOf(health) !== undefined && health.end > lastAction + RECOVERED_SECONDS)
      return true;
    const isHopeless = isTroubledAt(health) && health.end > lastAction + FIX_SECONDS;
    return health.end >= Math.max(watch, settled) + (isHopeless ? 0 : FIX_SECONDS);
  }

  async #playUntouched(): Promise<Played> {
    const name = `replay-${this.drawn.id}`;
    const metadata = { name, annotations: { 'homeostat.dev/protected': 'true' } };
    const twin = new Trial(this.#stage, this.#recording, { ...this.drawn, namespace: name });
    await twin.#attempt(() =>
      this.#stage.cluster.request('POST', '/api/v1/namespaces', { metadata }),
    );
    await twin.start();
    const played = await twin.#play(0, 0);
    await twin.#remove();
    return this.#stage.seen.actions(name).some(({ status }) => status?.actedAt)
      ? { ...played, error: 'Homeostat acted in a protected namespace' }
      : played;
  }

  #sampleRollout(): void {
    let lastMs = Date.now();
    this.#timer = setInterval(() => {
      if (Date.now() - lastMs > STALL_MS)
        this.#error ??= 'the client stalled, because the machine is overloaded';
      lastMs = Date.now();
      if (!this.#release.isRolledOut()) this.#unreadyMs.push(lastMs);
    }, 1_000);
  }

  async #remove(): Promise<void> {
    clearInterval(this.#timer);
    for (const client of this.#clients) client.stop();
    // It only frees the machine, and there may be no release.
    await this.#release.helm('uninstall').catch(() => undefined);
  }

  #check(step: () => Promise<unknown>): Promise<NonNullable<Played['cure']>> {
    return step().then(
      async () => ({ works: await this.#becomesCalm() }),
      ({ message }: Error) => ({ works: false, error: message }),
    );
  }

  async #becomesCalm(): Promise<boolean> {
    const deadline = this.#seconds() + FIX_SECONDS;
    await sleep(1_000 * CALM_SECONDS);
    while (isTroubledAt(this.#health()) && this.#seconds() < deadline) await sleep(1_000);
    return !isTroubledAt(this.#health());
  }

  async #attempt(step: () => Promise<unknown>): Promise<void> {
    try {
      if (this.#error === undefined) await step();
    } catch (error) {
      this.#error ??= (error as Error).message;
    }
  }

  #until(seconds: number): Promise<void> {
    return sleep(Math.max(0, 1_000 * (seconds - this.#seconds())));
  }

  #seconds(ms = Date.now()): number {
    return Math.round((ms - this.#eventMs) / 100) / 10;
  }

  #actedAt(): number[] {
    return actionsOf(this.#recording.actions, this.drawn, this.#eventMs).flatMap(
      ({ actedAt = -1 }) => (actedAt >= 0 ? actedAt : []),
    );
  }

  #health(): Health {
    return {
      failed: this.#clients[0]?.failures.map(({ ms }) => this.#seconds(ms)) ?? [],
      unready: this.#unreadyMs.map((ms) => this.#seconds(ms)),
      end: this.#seconds(),
    };
  }
}
