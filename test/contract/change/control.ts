// SPDX-License-Identifier: Apache-2.0
import type { ModelObject } from '../../../src/offline/simulate/api-server.ts';
import type { Fixture } from './fixture.ts';
import { Trial } from './trial.ts';

/** No action of a fixture takes longer, also under a new leader that must collect its evidence again. */
export const TIMEOUT_SECONDS = 240;
/** How much longer than in the control a scenario waits, before it concludes that nothing is sent. */
export const MARGIN_SECONDS = 12;

/** What an action does when nothing is in its way. */
interface Control {
  readonly sent: number;
  readonly wasRecordedFirst: boolean;
  /** From the start of the failure to the change. */
  readonly seconds: number;
  /** The record just after the change. */
  readonly record: ModelObject;
}

const controls = new Map<Fixture, Promise<Control>>();

const measure = async (trial: Trial): Promise<Control> => {
  let wasRecordedFirst = false;
  trial.afterWrite = () => {
    if (trial.sent === 0) return;
    wasRecordedFirst = trial.record !== undefined && trial.fixture.record.isSending(trial.record);
    trial.afterWrite = () => undefined;
  };
  await trial.fail();
  const start = trial.seconds;
  await trial.wait(TIMEOUT_SECONDS, () => trial.sent > 0);
  const [seconds, record] = [trial.seconds - start, trial.record as ModelObject];
  await trial.wait(MARGIN_SECONDS);
  return { sent: trial.sent, wasRecordedFirst, seconds, record };
};

/** Runs the control of a fixture, once. */
export const controlOf = (fixture: Fixture): Promise<Control> => {
  const control = controls.get(fixture) ?? Trial.run(fixture, measure);
  controls.set(fixture, control);
  return control;
};
