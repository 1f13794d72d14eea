// SPDX-License-Identifier: Apache-2.0
import { setTimeout as sleep } from 'node:timers/promises';
import type { ScanReport } from '../../../src/offline/scan/report.ts';
import { PASSWORD } from './application.ts';
import { type Case, HARMLESS } from './case.ts';
import { isRolledOut, startClient } from './client.ts';
import { printedCommands } from './commands.ts';
import { Injector } from './injector.ts';
import {
  type Health,
  type Observation,
  RECOVERED_SECONDS,
  recoveryOf,
  troubleIn,
} from './observation.ts';
import type { Stage } from './stage.ts';

/** The time that a fix has to take effect. */
const FIX_SECONDS = 60;
/** A person's fix works if the application is healthy for `calm` seconds on end, `within` so many. */
const PERSON = { calm: 30, within: 180 };

/** Runs one case. It also plays the user, who approves every request and at last runs the printed commands. */
export class Trial {
  readonly #stage: Stage;
  readonly #case: Case;
  readonly #to: Injector;
  readonly #incidents: Observation['incidents'][number][] = [];
  readonly #commands: Observation['commands'][number][] = [];
  readonly #scans: NonNullable<Observation['scans']>[number][] = [];
  #scannedCauses = '';
  readonly #versions = new Map<string, string>();
  readonly #recorded = new WeakSet<object>();
  readonly #requestedAt = new Map<string, number>();
  #earlierActions = new Set<string>();
  #client: ReturnType<typeof startClient> | undefined;
  #injectedMs = Date.now();
  #error: string | undefined;

  constructor(stage: Stage, each: Case) {
    this.#stage = stage;
    this.#case = each;
    this.#to = new Injector(stage, each.name, each.app ?? {});
  }

  async start(): Promise<void> {
    const { name, app, deploy } = this.#case;
    await this.#attempt(async () => {
      await (deploy ? deploy(this.#to) : this.#to.deploy());
      await this.#stage.cluster.waitFor(
        `the pods of ${name} are Ready`,
        async () => isRolledOut(this.#stage, name),
        180_000,
      );
      if (app?.hasDatabase)
        await this.#to.sql(
          `CREATE ROLE app LOGIN PASSWORD '${PASSWORD}'; CREATE TABLE items (); GRANT SELECT ON items TO app`,
        );
    });
    // Until kube-proxy has added the pods.
    await sleep(3_000);
    this.#client = startClient(this.#stage, this.#case.name);
  }

  /** @param restores instead of printed commands, the original objects are applied if the case is marked `undo` */
  async run(seconds: number, restores: boolean): Promise<Observation> {
    const { row, inject, repair, changed, fix } = this.#case;
    const isFault = row !== HARMLESS;
    await this.#attempt(() => this.#earlierFault(seconds / 2));
    this.#injectedMs = Date.now();
    await this.#attempt(async () => {
      await this.#observe(-1);
      this.#stage.log(`${this.#case.name}: injecting`);
      await inject(this.#to);
      await this.#watch(seconds, () => isFault && this.#isHealed());
      if (this.#lastFix() < 0 && !restores) await this.#scan();
      if (!isFault) return;
      await this.#awaitRecovery();
      if (recoveryOf(this.#health()) !== undefined) return;
      await (restores ? this.#restore() : this.#runCommands());
      await this.#awaitRecovery();
    });
    if (this.#client?.stalls.some((ms) => ms > this.#injectedMs))
      this.#error ??= 'the client stalled, because the machine is overloaded';
    const observation = this.#observation();
    // A rollback can hide a broken ConfigMap behind pods that have not read it.
    const mayRelapse = isFault && !restores && changed?.kind === 'ConfigMap' && this.#isHealed();
    const hasRelapsed = mayRelapse && (await this.#relapses());
    const fixed = fix && { fix: await this.#personFixes(fix) };
    this.#client?.stop();
    await repair?.(this.#to);
    await this.#to.remove();
    return { ...observation, hasRelapsed, ...fixed };
  }

  async #earlierFault(seconds: number): Promise<void> {
    const { earlier, name } = this.#case;
    if (earlier === undefined) return;
    await earlier.inject(this.#to);
    for (let left = seconds; left > 0 && this.#lastFix() < 0; left -= 1) {
      await sleep(1_000);
      await this.#approve(-1);
    }
    if (this.#lastFix() >= 0) await this.#becomesCalm(10);
    await earlier.fix(this.#to);
    if (!(await this.#becomesCalm(RECOVERED_SECONDS + 2)))
      throw new Error('the earlier fault did not end');
    this.#earlierActions = new Set(this.#actions().map(({ action }) => action.metadata.name));
    this.#stage.log(`${name}: the earlier fault has ended`);
  }

  async #becomesCalm(seconds: number): Promise<boolean> {
    const from = this.#seconds();
    while (this.#seconds() < from + PERSON.within) {
      await sleep(1_000);
      if (this.#seconds() - Math.max(from, this.#lastTrouble()) >= seconds) return true;
    }
    return false;
  }

  #personFixes(fix: NonNullable<Case['fix']>): Promise<NonNullable<Observation['fix']>> {
    return fix(this.#to).then(
      async () => ({ works: await this.#becomesCalm(PERSON.calm) }),
      ({ message }: Error) => ({ works: false, error: message }),
    );
  }

  async #attempt(step: () => Promise<void>): Promise<void> {
    try {
      if (this.#error === undefined) await step();
    } catch (error) {
      this.#error = (error as Error).message;
    }
  }

  #seconds(ms = Date.now()): number {
    return Math.round((ms - this.#injectedMs) / 100) / 10;
  }

  #health(): Health {
    const since = (times: readonly number[] = []) => times.map((ms) => this.#seconds(ms));
    return {
      failed: since(this.#client?.failed),
      unready: since(this.#client?.unready),
      end: this.#seconds(),
    };
  }

  #actions(): Observation['actions'] {
    return this.#stage.seen
      .actions(this.#case.name)
      .filter(({ metadata }) => !this.#earlierActions.has(metadata.name))
      .map((action) => ({
        action,
        requestedAt: this.#requestedAt.get(action.metadata.name),
        actedAt: action.status?.actedAt
          ? this.#seconds(Date.parse(action.status.actedAt))
          : undefined,
      }));
  }

  #observation(): Observation {
    return {
      name: this.#case.name,
      ...(this.#error !== undefined && { error: this.#error }),
      ...this.#health(),
      incidents: [...this.#incidents],
      actions: this.#actions(),
      commands: this.#commands,
      scans: this.#scans,
    };
  }

  #lastFix(): number {
    return Math.max(
      ...this.#actions().flatMap(({ actedAt }) => actedAt ?? []),
      ...this.#commands.map(({ at }) => at),
    );
  }

  #isHealed(): boolean {
    return this.#lastFix() >= 0 && recoveryOf(this.#health()) !== undefined;
  }

  #lastTrouble(): number {
    return troubleIn(this.#health()).at(-1) ?? 0;
  }

  #awaitRecovery(): Promise<void> {
    const due = Math.max(this.#lastFix() + FIX_SECONDS, this.#seconds() - 5);
    return this.#watch(
      FIX_SECONDS + RECOVERED_SECONDS,
      () => this.#lastFix() < 0 || this.#isHealed() || this.#lastTrouble() > due,
    );
  }

  async #relapses(): Promise<boolean> {
    for (const name of this.#case.deploy ? this.#case.at : ['api']) await this.#to.deletePods(name);
    await this.#to.wait(FIX_SECONDS);
    return this.#seconds() - this.#lastTrouble() < 20;
  }

  async #watch(seconds: number, isDone: () => boolean): Promise<void> {
    const end = this.#seconds() + seconds;
    while (this.#seconds() < end && !isDone()) {
      await sleep(1_000);
      await this.#observe(this.#seconds());
    }
  }

  async #observe(at: number): Promise<void> {
    const { seen } = this.#stage;
    const { name } = this.#case;
    for (const each of seen.incidents(name).filter((one) => !this.#recorded.has(one))) {
      this.#recorded.add(each);
      const incident = { ...each, status: { ...each.status, plot: undefined } };
      const version = JSON.stringify({ ...incident.status, evidence: undefined }).replace(
        /[\da-f]{32}|[\d.]+/g,
        '',
      );
      if (this.#versions.get(each.metadata.name) !== version)
        this.#incidents.push({ at, incident });
      this.#versions.set(each.metadata.name, version);
    }
    // A scan costs a CPU second or two, and delays the approval.
    if (this.#case.deploy === undefined) await this.#scanNewCause();
    await this.#approve(at);
  }

  async #approve(at: number): Promise<void> {
    const { seen, plugin, log } = this.#stage;
    const { name } = this.#case;
    for (const { metadata, status } of seen.actions(name)) {
      if (status?.phase !== 'AwaitingApproval' || this.#requestedAt.has(metadata.name)) continue;
      this.#requestedAt.set(metadata.name, at);
      const { code, stderr } = await plugin('approve', metadata.name, '-n', name);
      log(`${name}: ${code === 0 ? 'approved a request' : `the approval failed: ${stderr}`}`);
    }
  }

  /** Scans when the operator names another cause, before any approval. An automatic action may be quicker. */
  async #scanNewCause(): Promise<void> {
    const causes = this.#stage.seen
      .incidents(this.#case.name)
      .map(
        ({ status }) =>
          status?.outage?.reason ?? (status?.diagnosis?.cause?.kind === 'Rollout' ? 'Rollout' : ''),
      )
      .join('');
    if (causes !== this.#scannedCauses && this.#lastFix() < 0) await this.#scan();
    this.#scannedCauses = causes;
  }

  async #scan(): Promise<void> {
    const at = this.#seconds();
    const { stdout, stderr } = await this.#stage.plugin(
      'scan',
      '-n',
      this.#case.name,
      '-o',
      'json',
    );
    if (stdout === '') return this.#stage.log(`${this.#case.name}: the scan failed: ${stderr}`);
    const { problems, waiting }: ScanReport = JSON.parse(stdout);
    this.#scans.push({
      at,
      problems: problems.flatMap(({ workload: { name }, reason, ifInstalled }) => [
        `${name} ${reason}`,
        ...(ifInstalled.action === 'rollback' ? [`${name} Rollout`] : []),
      ]),
      waiting: waiting.map(({ workload, reason = 'Starting' }) => `${workload.name} ${reason}`),
    });
  }

  async #runCommands(): Promise<void> {
    for (const args of printedCommands(this.#stage.seen.incidents(this.#case.name))) {
      const at = this.#seconds();
      const { code, stderr } = await this.#stage.cluster.kubectl(args);
      this.#commands.push({ at, args, ...(code !== 0 && { error: stderr }) });
    }
  }

  async #restore(): Promise<void> {
    const { marks, changed, fix } = this.#case;
    if (fix || !marks.includes('undo')) return;
    this.#commands.push({ at: this.#seconds(), args: ['apply'] });
    await this.#to.deploy();
    if (changed?.kind === 'ConfigMap' || changed?.kind === 'StatefulSet')
      await this.#to.deletePods('api');
  }
}
