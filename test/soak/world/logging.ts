// SPDX-License-Identifier: Apache-2.0
/** What the pods write to their logs: the reason of each failed request, and errors that mean nothing. */
import { seedOf } from '../../../src/theory/series/random.ts';
import { PodLogs } from '../../model/pod-logs.ts';
import { Dice } from '../dice.ts';
import { withDependencies } from '../episode.ts';
import { isMixOn, REJECTION_LINES, rejectionsIn } from '../shifts/events.ts';
import { taskLines } from '../workers/tasks.ts';
import type { Operation } from './traffic.ts';
import type { Pod, World } from './world.ts';

const NOISE = [
  'write to the client failed: broken pipe',
  'cannot fetch the exchange rates: dial tcp rates.example.com:443: i/o timeout',
  'password authentication failed for user "guest"',
  "ENOENT: no such file or directory, open '/srv/static/favicon.ico'",
];

const FORMATS: readonly ((error: string) => string)[] = [
  (error) => `ERROR ${error}\n    at handle (/srv/app.js:10:3)`,
  (error) => JSON.stringify({ level: 'error', msg: 'request failed', error }),
  (error) => `level=error msg="request failed" err=${JSON.stringify(error)}`,
];

const ACCESS = '10.0.0.1 - - [03/Mar/2026:09:00:00 +0000] "GET /permission-denied HTTP/1.1" 401 0';

const errorOf = ({
  peer,
  outcome,
  lookupError,
  isLoginRefused,
  isMisdirected,
}: Operation): string => {
  if (peer === null)
    return outcome === 'overloaded' ? 'the queue is full' : 'cannot complete the order';
  if (lookupError) return `getaddrinfo ${lookupError} ${peer}`;
  if (isLoginRefused) return 'password authentication failed for user "shop"';
  if (outcome === 'refused') return `connect ECONNREFUSED ${peer}:${isMisdirected ? 81 : 80}`;
  return outcome === 'timeout'
    ? `Get "http://${peer}/": context deadline exceeded`
    : `http://${peer}/ responded with status 500`;
};

const SERVED = '10.0.0.1 - - [03/Mar/2026:09:00:00 +0000] "GET /orders HTTP/1.1" 200 512';

/** A pooler passes the errors of its database on, and logs only its own. */
const backendErrorOf = (world: World, operation: Operation): string | undefined => {
  const { pod, service, peer, outcome } = operation;
  const logsIn = (each: Pod) =>
    [...world.serviceOf(each).defects].find(({ logs, isIn }) => logs && isIn?.(each) !== false)
      ?.logs ?? each.program.defect?.logs;
  if (peer === null) return (logsIn(pod) ?? { own: errorOf(operation) }).own;
  if (outcome === 'refused') return `connect ECONNREFUSED ${peer}:8080`;
  if (service.spec.role) return undefined;
  if (outcome === 'timeout') return 'Query read timeout';
  const behind = withDependencies(world.episode, peer).flatMap((name) =>
    world.cluster.podsOf(name),
  );
  return behind.map(logsIn).find(Boolean)?.client ?? 'the query has failed';
};

/** A request that hangs leaves no operation. Some programs log its call once the client has given up. */
const hungCallOf = (world: World, pod: Pod): string | undefined =>
  pod.isEndpoint && world.nowS % 2 === 0
    ? [...world.serviceOf(pod).defects].find(({ kind, isIn }) => kind === 'hang' && isIn?.(pod))
        ?.logs?.own
    : undefined;

export class Logging {
  /** Missing: the episode has no logs. */
  readonly read: PodLogs['read'] | undefined;
  readonly #logs = new PodLogs();
  readonly #world: World;
  readonly #dice: Dice;
  readonly #programs = new Map<
    string,
    { format: (typeof FORMATS)[number]; noise: string; everyS: number }
  >();
  /** The programs log one failure a second at most, which keeps an episode cheap. */
  readonly #failedS = new WeakMap<Pod, number>();
  readonly #started = new WeakSet<object>();

  constructor(world: World) {
    const dice = new Dice(seedOf(`${world.episode.seed}logs`));
    [this.#world, this.#dice] = [world, dice];
    if (!world.episode.readsLogs) return;
    this.read = this.#logs.read;
    for (const name of world.services.keys())
      this.#programs.set(name, {
        format: dice.pick(FORMATS),
        noise: dice.pick(NOISE),
        everyS: dice.scale(5, 600),
      });
  }

  step(): void {
    const { cluster, clock } = this.#world;
    this.#logRejections();
    for (const [name, { format, noise, everyS }] of this.#programs)
      for (const pod of cluster.podsOf(name)) {
        const { process, program } = pod;
        if (process === null || process.frozenMs <= clock.wallMs()) continue;
        const leftMs =
          process.startedMs + 1_000 * (program.crashAfterS ?? Infinity) - clock.wallMs();
        const hung = hungCallOf(this.#world, pod);
        const lines = [
          hung !== undefined && format(hung),
          !this.#started.has(process) && format('connect ECONNREFUSED 127.0.0.1:4317'),
          this.#dice.chance(1 / everyS) && `${ACCESS}\n${format(noise)}`,
          ...this.#repeated(pod).map(format),
          ...taskLines(this.#world, pod),
          leftMs <= 1_000 && 'panic: runtime error: index out of range [3] with length 3',
        ];
        this.#started.add(process);
        for (const line of lines.filter((each) => each !== false))
          this.#logs.write(pod, clock.wallMs(), line);
      }
  }

  #logRejections(): void {
    const { clock, episode } = this.#world;
    for (const { pod, status } of rejectionsIn(this.#world).splice(0)) {
      const { format } = this.#programs.get(this.#world.serviceOf(pod).spec.name) ?? {};
      const text = status === episode.mix?.status && isMixOn(this.#world) && episode.mix.text;
      const line = text || this.#dice.pick(REJECTION_LINES[status] ?? ['redirected to the login']);
      if (format && pod.process) this.#logs.write(pod, clock.wallMs(), format(line));
    }
  }

  #repeated({ program: { repeats } }: Pod): readonly string[] {
    return repeats !== undefined && this.#world.nowS % 10 === 0 ? [repeats] : [];
  }

  operation(operation: Operation): void {
    const { pod, service, outcome } = operation;
    const world = this.#world;
    if (!this.read) return;
    if (outcome === 'ok') {
      if (world.episode.isAboutBackends && service.spec.rps > 0 && operation.peer === null)
        this.#logs.write(pod, world.clock.wallMs(), SERVED);
      return;
    }
    if (this.#failedS.get(pod) === world.nowS) return;
    this.#failedS.set(pod, world.nowS);
    const { format } = this.#programs.get(service.spec.name)!;
    if (!world.episode.isAboutBackends) {
      this.#logs.write(pod, world.clock.wallMs(), format(errorOf(operation)));
      return;
    }
    const [line, { process }] = [backendErrorOf(world, operation), pod];
    if (line === undefined) return;
    world.at(world.nowS + (operation.endMs - operation.startMs) / 1_000, () => {
      if (pod.process === process) this.#logs.write(pod, world.clock.wallMs(), format(line));
    });
  }
}
