// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { VirtualClock } from '../../../../src/offline/simulate/virtual-clock.ts';
import { LoopWaker } from '../../../../src/operator/manager/alarm.ts';

const open = () => {
  const clock = new VirtualClock();
  const alarm = new LoopWaker(clock);
  const stop = new AbortController();
  const startedAtMs = clock.monoMs();
  /** Sleeps once and says when it woke. */
  const sleep = () => {
    const slept = { untilMs: Number.NaN };
    void alarm.sleep(1_000, stop.signal).then(() => {
      slept.untilMs = clock.monoMs() - startedAtMs;
    });
    return slept;
  };
  return { clock, alarm, stop, sleep };
};

describe('LoopWaker', () => {
  it('wakes nobody before the time is over when nothing happens', async () => {
    const { clock, sleep } = open();
    const slept = sleep();
    await clock.advance(2_000);
    expect(slept.untilMs).toBe(1_000);
  });

  it('wakes after a burst of changes, and at once when something is wrong', async () => {
    const { clock, alarm, sleep } = open();
    const first = sleep();
    await clock.advance(200);
    alarm.changed();
    await clock.advance(50);
    alarm.changed();
    await clock.advance(150);
    expect(first.untilMs).toBe(300);
    const second = sleep();
    await clock.advance(100);
    alarm.changed();
    await clock.advance(10);
    alarm.urgent();
    await clock.advance(1);
    expect(second.untilMs).toBe(510);
  });

  it('runs about ten rounds a second, however often evidence fires', async () => {
    const { clock, alarm, stop } = open();
    let rounds = 0;
    void (async () => {
      for (; !stop.signal.aborted; rounds += 1) await alarm.sleep(1_000, stop.signal);
    })();
    for (let ms = 0; ms < 1_000; ms += 10) {
      alarm.urgent();
      await clock.advance(10);
    }
    stop.abort();
    expect(rounds).toBeGreaterThanOrEqual(8);
    expect(rounds).toBeLessThanOrEqual(12);
  });

  it('forgets nothing that happens while the loop is awake', async () => {
    const { clock, alarm, sleep } = open();
    alarm.urgent();
    alarm.changed();
    const first = sleep();
    await clock.advance(1);
    expect(first.untilMs).toBe(0);
    const second = sleep();
    await clock.advance(2_000);
    expect(second.untilMs).toBeGreaterThanOrEqual(1_000);
  });

  it('lets go whoever is stopped', async () => {
    const { clock, alarm, stop, sleep } = open();
    const slept = sleep();
    await clock.advance(300);
    alarm.changed();
    stop.abort();
    await clock.advance(1);
    expect(slept.untilMs).toBe(300);
  });
});
