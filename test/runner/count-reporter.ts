// SPDX-License-Identifier: Apache-2.0
import type { Reporter, TestCase, TestModule } from 'vitest/node';
import { IS_BACKGROUND } from './background.ts';
import { type FileTime, recordDurations } from './durations.ts';
import { logFailures } from './failure-log.ts';

/** One failed test, or a file that could not be run. */
export interface Failure {
  /** Path of its file, from the top of the project. */
  readonly file: string;
  readonly message: string;
}

const MAX_SLOWEST = 10;
const MAX_REASONS = 2;
const MAX_REASON_LENGTH = 480;

const withoutColours = (text: string): string =>
  // biome-ignore lint/suspicious/noControlCharactersInRegex: colours begin with one
  text.replaceAll(/\x1b\[[\d;]*m/g, '');

/** Without colours, the first line, and not too long. */
const short = (message: string): string => {
  const [line = ''] = withoutColours(message).split('\n');
  return line.length > MAX_REASON_LENGTH ? `${line.slice(0, MAX_REASON_LENGTH)}…` : line;
};

/**
 * Sums failures up by file, with the most frequent reasons: the end of a long log is often all that
 * one gets to see. A line for each file and for each reason; none when nothing failed.
 */
export const summaryOf = (failures: readonly Failure[]): readonly string[] =>
  [...Map.groupBy(failures, ({ file }) => file)].flatMap(([file, ofFile]) => {
    const reasons = [...Map.groupBy(ofFile, ({ message }) => short(message))]
      .map(([reason, { length }]) => ({ reason, count: length }))
      .sort((a, b) => b.count - a.count);
    const more = reasons.length - MAX_REASONS;
    return [
      `${file}: ${ofFile.length} failed`,
      ...reasons.slice(0, MAX_REASONS).map(({ reason, count }) => `  ${count} x ${reason}`),
      ...(more > 0 ? [`  and ${more} other reasons`] : []),
    ];
  });

/** A line for each of the slowest files, in seconds, the slowest first. */
export const slowestOf = (times: readonly FileTime[]): readonly string[] =>
  times
    .toSorted((a, b) => b.milliseconds - a.milliseconds)
    .slice(0, MAX_SLOWEST)
    .map(({ file, milliseconds }) => `${(milliseconds / 1000).toFixed(1).padStart(7)} s  ${file}`);

const countLine = (passed: number, failed: number, skipped: number): string =>
  `${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`;

/** An error, as much as is told of it here. */
export interface Reason {
  readonly message: string;
  /** What a comparison wanted and what it found, line by line. */
  readonly diff?: string | undefined;
}

/** What went wrong, on one line: what a comparison says, behind any note of the test, and what differs. */
export const messageOf = (errors: readonly Reason[] | undefined): string => {
  const [error] = errors ?? [];
  if (error === undefined) return 'did not end';
  const { message, diff } = error;
  const lines = withoutColours(message).split('\n');
  const said = lines.find((line) => line.includes('expected ')) ?? message;
  if (diff === undefined) return said;
  const differing = withoutColours(diff)
    .split('\n')
    .filter((line) => /^[-+] /.test(line) && !/^[-+] (Expected|Received)/.test(line));
  return `${said}: ${differing.join(' ').replaceAll(/\s+/g, ' ')}`;
};

const failuresOf = (module: TestModule): readonly Failure[] => {
  const file = module.relativeModuleId;
  // Of a group whose set-up failed the tests count as skipped: the group itself is what failed.
  const ofGroups = [module, ...module.children.allSuites()].flatMap((group) =>
    group.errors().length > 0 ? [{ file, message: messageOf(group.errors()) }] : [],
  );
  const ofTests = [...module.children.allTests()].flatMap((test) => {
    const { state, errors } = test.result();
    return state === 'failed' || state === 'pending' ? [{ file, message: messageOf(errors) }] : [];
  });
  return [...ofGroups, ...ofTests];
};

const timeOf = (module: TestModule): FileTime => {
  const { prepareDuration, collectDuration, setupDuration, duration } = module.diagnostic();
  const milliseconds = prepareDuration + collectDuration + setupDuration + duration;
  return { file: module.relativeModuleId, milliseconds };
};

/**
 * Ends a run with the slowest files, with what failed, and with the plain line `N passed, N failed`, from the results
 * themselves. A file that could not be loaded, and an error outside of any test, count as failed.
 */
export class CountReporter implements Reporter {
  /** A long run tells why a test failed at once, not an hour later. */
  onTestCaseResult(test: TestCase): void {
    const { state, errors } = test.result();
    if (state !== 'failed') return;
    const why = errors.map(({ message, diff = '' }) => `${message}\n${diff}`).join('\n');
    const title = `Failed: ${test.module.relativeModuleId} > ${test.fullName}`;
    process.stdout.write(`${title}\n${why}\n`);
    logFailures([title]);
  }

  onTestRunEnd(
    modules: readonly TestModule[],
    unhandled: readonly { readonly message: string }[],
  ): void {
    const tests = modules.flatMap((module) => [...module.children.allTests()]);
    const count = (state: 'passed' | 'skipped'): number =>
      tests.filter((test) => test.result().state === state).length;
    const failures = [
      ...unhandled.map(({ message }) => ({ file: 'outside of any test', message })),
      ...modules.flatMap(failuresOf),
    ];
    logFailures(summaryOf(failures));
    const times = modules.map(timeOf);
    // In the background a file mostly waits for the CPU.
    if (process.env['HOMEOSTAT_RECORD_DURATIONS'] === '1' && !IS_BACKGROUND) recordDurations(times);
    const slowest = ['The slowest files:', ...slowestOf(times), ''];
    const summary = [...slowest, ...summaryOf(failures)].map((line) => `${line}\n`);
    const counts = countLine(count('passed'), failures.length, count('skipped'));
    process.stdout.write(`\n${summary.join('')}${counts}\n`);
  }
}
