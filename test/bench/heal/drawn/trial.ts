// SPDX-License-Identifier: Apache-2.0
import { setTimeout as sleep } from 'node:timers/promises';
import { Stack } from '../backends/stack.ts';
import { type Health, RECOVERED_SECONDS, recoveryOf } from '../observation.ts';
import type { Stage } from '../stage.ts';
import { APPLICATIONS } from './applications.ts';
import { hostOf } from './chart.ts';
import { startClient } from './client.ts';
import { isOperation, PLAIN, settledAt } from './draw.ts';
import { EVENTS, replacePods } from './events.ts';
import { edited } from './mutation.ts';
import { jitter } from './processes.ts';
import { type AnyCase, actionsOf, isTroubledAt, type Played, type Recording } from './recording.ts';
import { reflexSteps } from './reflex.ts';
import { Release } from './release.ts';
import { drawnSubject, type Subject } from './subject.ts';

/** The time that a fix has to take effect. */
const FIX_SECONDS = 120;
const CALM_SECONDS = 15;
/** Without a warm-up, as in a replay, the event waits no longer than this for what comes before it. */
const MAX_LEAD_SECONDS = 75;
const STALL_MS = 10_000;

/** Plays one case. */
export class Trial {
  readonly drawn: AnyCase;
  readonly #stage: Stage;
  readonly #recording: Recording;
  readonly #subject: Subject;
  readonly #release: Release;
  readonly #neighbour: Release;
  readonly #watching = new AbortController();
  readonly #unreadyMs: number[] = [];
  readonly #clients: ReturnType<typeof startClient>[] = [];
  #timer: NodeJS.Timeout | undefined;
  #eventMs = Date.now();
  #replay: Promise<Played> | undefined;
  #error: string | undefined;

  constructor(stage: Stage, recording: Recording, drawn: AnyCase) {
    const { namespace } = drawn;
    const endpoint = recording.setup.telemetry === 'all-traces' ? stage.endpoint : '';
    this.drawn = drawn;
    this.#stage = stage;
    this.#recording = recording;
    this.#subject =
      'place' in drawn ? new Stack(stage, drawn) : drawnSubject(stage, drawn, endpoint);
    [this.#release] = this.#subject.releases;
    this.#neighbour = new Release(stage, { ...APPLICATIONS.docs, namespace, shape: PLAIN });
  }

  get isOver(): boolean {
    return this.#watching.signal.aborted;
  }

  /** Installs the application, and waits until it serves. */
  start(): Promise<void> {
    const { namespace, meanwhile } = this.drawn;
    return this.#attempt(async () => {
      await this.#subject.install();
      if (meanwhile === 'deploy next door') await this.#neighbour.install();
      // Without a probe it is Ready before it serves, and early errors would become its baseline.
      await sleep(this.drawn.shape.probes === 'none' ? 18_000 : 3_000);
      this.#clients.push(...this.#subject.startClients());
      if (meanwhile === 'deploy next door')
        this.#clients.push(startClient(this.#stage, hostOf(namespace, 'docs'), undefined));
      this.#sampleRollout();
      if (!(await this.#becomesCalm())) throw new Error('the application never served');
      await this.#subject.choose();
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
      ['ConfigMap', 'Secret'].includes(played.mutation?.kind ?? '');
    const hasRelapsed =
      mayRelapse &&
      !(
        await this.#check(() =>
          Promise.all(this.#subject.releases.map((each) => replacePods(each))),
        )
      ).works;
    const needsCure = !played.error && !isOperation(this.drawn.event);
    const hasOperator = this.#recording.setup.commit !== undefined;
    const reflex = needsCure && !hasOperator ? await this.#tryReflex() : undefined;
    const cure = needsCure ? await this.#check(() => this.#subject.cure()) : undefined;
    await this.#remove();
    return { ...played, hasRelapsed, reflex, cure, replay: await this.#replay };
  }

  async #tryReflex(): Promise<Played['reflex']> {
    let result: Played['reflex'];
    for (const step of reflexSteps(this.#subject.releases))
      if (!result?.works) result = await this.#check(step);
    return result;
  }

  async #play(warmUp: number, watch: number): Promise<Played> {
    const { drawn } = this;
    await this.#attempt(async () => {
      this.#eventMs =
        Date.now() + 1_000 * Math.max(warmUp, Math.min(-drawn.meanwhileAt, MAX_LEAD_SECONDS));
      const injected = this.#until(0).then(() => this.#subject.inject());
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
      ...this.#subject.details,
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
    if (meanwhile === 'deploy next door') return EVENTS['sound deploy'].inject(this.#neighbour);
    if (meanwhile === 'earlier edit') return this.#editSoundly();
    await injected;
    if (meanwhile === 'pipeline') return this.#release.deploy();
    return (
      (meanwhile === 'restart' || meanwhile === 'scale') && EVENTS[meanwhile].inject(this.#release)
    );
  }

  #editSoundly(): Promise<void> {
    const release = this.#release;
    release.objects = release.objects.map((each) =>
      each.metadata.name === `${release.name}-config`
        ? edited(each, ['data', 'TZ'], () => 'UTC')
        : each,
    );
    return release.deploy();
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
      if (!this.#subject.releases.every((each) => each.isRolledOut())) this.#unreadyMs.push(lastMs);
    }, 1_000);
  }

  async #remove(): Promise<void> {
    clearInterval(this.#timer);
    for (const client of this.#clients) client.stop();
    // It only frees the machine, and there may be no release.
    for (const each of this.#subject.releases) await each.helm('uninstall').catch(() => undefined);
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
