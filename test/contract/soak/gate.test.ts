// SPDX-License-Identifier: Apache-2.0
/** What makes the soak fail, and what does not. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { Dice } from '../../soak/dice.ts';
import type { Check } from '../../soak/oracles/oracle.ts';
import { isWorse, type Rates, type Sample } from '../../soak/rates.ts';
import { addedFailures, knownFailures, savedFiles, surprisesOf } from '../../soak/saved.ts';
import { missedGoals, type Summary, tallyOf } from '../../soak/tally.ts';

describe('the comparison of rates', () => {
  it("agrees with Fisher's exact test where each episode has one check", () => {
    // All of 5 failures are among 200 of 700 episodes with p = 0.0018, and all of 8 with p = 0.00004.
    expect(isWorse({ '1/1': 5, '0/1': 195 }, { '0/1': 500 })).toBe(false);
    expect(isWorse({ '1/1': 8, '0/1': 192 }, { '0/1': 500 })).toBe(true);
  });

  it('does not count the failures of one episode as independent', () => {
    expect(isWorse({ '20/20': 1, '0/20': 39 }, { '0/20': 100 })).toBe(false);
    expect(isWorse({ '1/20': 20, '0/20': 20 }, { '0/20': 100 })).toBe(true);
  });

  it('trusts a small record less, and accepts a better rate', () => {
    const fresh = { '1/1': 10, '0/1': 20 };
    expect(isWorse(fresh, { '0/1': 10 })).toBe(false);
    expect(isWorse(fresh, { '0/1': 100 })).toBe(true);
    expect(isWorse(fresh, { '1/1': 100 })).toBe(false);
  });

  it('keeps its significance on clustered failures', () => {
    const dice = new Dice(1);
    const draw = (episodes: number): Sample => {
      const sample: Record<string, number> = {};
      for (let left = episodes; left > 0; left -= 1) {
        const checked = dice.pick([1, 1, 2, 12]);
        const result = `${dice.chance(0.15) ? checked : 0}/${checked}`;
        sample[result] = (sample[result] ?? 0) + 1;
      }
      return sample;
    };
    const alarms = Array.from({ length: 300 }).filter(() => isWorse(draw(12), draw(30), 0.01));
    expect(alarms.length).toBeLessThan(9);
  });
});

describe('fresh seeds', () => {
  type Result = Pick<Check, 'result' | 'part'>;
  const times = (count: number, result: Result): Result[] => Array(count).fill(result);
  const run = (oracle: string, results: readonly Result[], baseline?: Rates) => {
    const summaries = results.map(
      (result, seed): Summary => ({
        seed,
        seconds: 1,
        events: [],
        pairs: [],
        actions: [],
        cures: [],
        isAmbiguous: false,
        findings: [{ oracle, about: '', message: '', ...result }],
      }),
    );
    return tallyOf(summaries, 1, baseline);
  };
  const tally = (oracle: string, results: readonly Result[], record?: Record<string, Sample>) =>
    run(oracle, results, record && { from: 1_000, episodes: 100, oracles: { [oracle]: record } })
      .oracles;
  const unmet = (oracle: string, failing: number, recorded?: Sample): string[] =>
    tally(
      oracle,
      [...times(failing, { result: 'failed' }), ...times(20 - failing, { result: 'passed' })],
      recorded && { all: recorded, clear: recorded },
    )
      .filter(({ isMet }) => !isMet)
      .map(({ name }) => name);

  it.each(['missed', 'unchecked'] as const)(
    'count a case that is %s, and fail if its part grows',
    (result) => {
      const withPart = (part: string, record?: Record<string, Sample>) =>
        tally(
          'Needed',
          [...times(15, { result, part }), ...times(15, { result: 'passed' })],
          record,
        )[0]!;
      const { samples } = withPart('cache');
      expect(withPart('cache', samples).isMet).toBe(true);
      expect(withPart('heap', samples)).toMatchObject({
        isMet: false,
        rates: [
          { rate: 'all', passed: 15, cases: 30, isMet: true },
          { rate: 'clear', passed: 15, cases: 15, isMet: true },
          { rate: 'heap', passed: 0, cases: 15, isMet: false },
        ],
      });
    },
  );

  it.each(['Needed', 'Isolated'])('fail for one failure of %s, whatever was recorded', (name) => {
    expect(unmet(name, 1, { '1/1': 100 })).toEqual([name]);
  });

  describe('with a record of the seeds 0 to 19, of which 0 to 4 were missed', () => {
    const name = 'Healed leaks';
    const sample = { '1/1': 5, '0/1': 15 };
    const baseline: Rates = {
      from: 0,
      episodes: 20,
      oracles: { [name]: { all: sample, clear: sample } },
      missedSeeds: { [name]: [0, 1, 2, 3, 4] },
    };
    const missing = (seeds: readonly number[], recordedFrom = 0) => {
      const results = Array.from(
        { length: 20 },
        (_, seed): Result => ({ result: seeds.includes(seed) ? 'failed' : 'passed' }),
      );
      const whole = run(name, results, { ...baseline, from: recordedFrom });
      return { ...whole.oracles.find((each) => each.name === name)!, goals: missedGoals(whole) };
    };

    it('report a missed goal, and pass', () => {
      expect(missing([0, 1, 2, 3, 4])).toMatchObject({
        isMet: true,
        meetsGoal: false,
        goals: [expect.stringContaining(name)],
      });
      expect(missing([])).toMatchObject({ isMet: true, meetsGoal: true, goals: [] });
    });

    it('fail for one more miss only if they are the recorded seeds', () => {
      const seeds = [0, 1, 2, 3, 4, 9];
      expect(missing(seeds)).toMatchObject({ isMet: false, flipped: { worse: [9], better: [] } });
      expect(missing(seeds, 500)).toMatchObject({ isMet: true, flipped: undefined });
    });

    it('name the seeds that flip', () => {
      expect(missing([0, 1, 9])).toMatchObject({
        isMet: true,
        flipped: { worse: [9], better: [2, 3, 4] },
      });
    });
  });

  it('fail for another oracle only if its rate is worse, or was never recorded', () => {
    expect(unmet('Attributed', 1, { '0/1': 100 })).toEqual([]);
    expect(unmet('Attributed', 10, { '0/1': 100 })).toEqual(['Attributed']);
    expect(unmet('Attributed', 1)).toEqual(['Attributed']);
  });
});

describe('the known failures', () => {
  const added = addedFailures();

  it('must be exactly the failures of their episode', () => {
    const surprises = (...failed: string[]) =>
      surprisesOf(
        'a.json',
        failed.map((oracle) => ({ oracle })),
        ['Current'],
      ).length;
    expect(surprises('Current')).toBe(0);
    expect(surprises()).toBe(1);
    expect(surprises('Current', 'Current')).toBe(1);
    expect(surprises('Settled')).toBe(2);
  });

  it('belong to saved episodes', () => {
    expect(savedFiles(true)).toEqual(expect.arrayContaining(Object.keys(knownFailures())));
  });

  it.skipIf(added === null)('have only become fewer', () => {
    expect(added).toEqual([]);
  });

  it.skipIf(added === null)('cannot return, committed or not', () => {
    const cwd = mkdtempSync(join(tmpdir(), 'known-failures-'));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    const git = (...args: string[]) =>
      execFileSync('git', ['-c', 'user.name=test', '-c', 'user.email=test@example.com', ...args], {
        cwd,
        env: { PATH: process.env['PATH'] },
        stdio: 'pipe',
      });
    git('init');
    git('commit', '--allow-empty', '-m', 'begin');
    for (const [oracles, expected] of [
      [['Current', 'Settled'], []],
      [['Current'], []],
      [['Settled'], ['a.json: Settled']],
    ]) {
      writeFileSync(join(cwd, 'known-failures.json'), JSON.stringify({ 'a.json': oracles }));
      expect(addedFailures(cwd)).toEqual(expected);
      git('add', '.');
      git('commit', '-m', 'change');
      expect(addedFailures(cwd)).toEqual(expected);
    }
  });
});
