// SPDX-License-Identifier: Apache-2.0
import { once } from 'node:events';
import { connect } from 'node:net';
import { databaseObjects } from '../../../rig/cascade/manifests.ts';
import { login, manifest, PASSWORD } from '../application.ts';
import type { Case, Truth } from '../case.ts';
import type { Injector } from '../injector.ts';
import { POSTGRES, type Values } from './shop.ts';
import { helm, type Tool } from './tools.ts';

/** @param deploy deploys the case's values, with these on top */
export type Step = (
  to: Injector,
  deploy: (...changes: Values[]) => Promise<unknown>,
) => Promise<unknown>;

export interface TeamCase extends Truth, Pick<Case, 'repair'> {
  /** Missing: Helm. */
  readonly tool?: Tool;
  readonly values?: readonly Values[];
  /** Runs before the first deploy. */
  readonly prepare?: Step;
  /** A fault that comes first, and that a deploy of the case's values ends. */
  readonly earlier?: Step;
  readonly inject: Step;
  readonly fix?: Step;
}

export const deploys =
  (...changes: Values[]): Step =>
  (_, deploy) =>
    deploy(...changes);

export const inTurn =
  (...steps: Step[]): Step =>
  async (to, deploy) => {
    for (const step of steps) await step(to, deploy);
  };

export const waits =
  (seconds: number): Step =>
  (to) =>
    to.wait(seconds);

export const rolledOut =
  (name: string): Step =>
  (to) =>
    to.kubectl('rollout', 'status', `deployment/${name}`, '--timeout=2m');

/** An innocent change, just before a fault. */
export const NEW_LOG_LEVEL = inTurn(
  deploys({ settings: { LOG_LEVEL: 'debug' } }),
  rolledOut('orders'),
  waits(15),
);

export const redis =
  (command: string): Step =>
  async (to) => {
    const [host] = await to.podIps('redis');
    const socket = connect(6379, host!).end(`${command}\r\n`).resume();
    await once(socket, 'close', { signal: AbortSignal.timeout(10_000) });
  };

export const caseOf = ({
  tool = helm,
  values = [],
  prepare,
  earlier,
  inject,
  fix,
  ...truth
}: TeamCase): Case => {
  const bound = (step: Step) => (to: Injector) =>
    step(to, (...changes) => tool(to, [...values, ...changes]));
  const hasDatabase = values.includes(POSTGRES);
  const surroundings: Step = (to) =>
    to.apply(
      manifest('v1', 'Namespace', truth.name),
      ...(hasDatabase ? [login(PASSWORD), ...databaseObjects(truth.name)] : []),
    );
  return {
    ...truth,
    app: { hasDatabase },
    deploy: bound(inTurn(surroundings, prepare ?? inTurn(), deploys())),
    inject: bound(inject),
    ...(fix && { fix: bound(fix) }),
    ...(earlier && {
      followsFault: true,
      earlier: { inject: bound(earlier), fix: bound(deploys()) },
    }),
  };
};
