// SPDX-License-Identifier: Apache-2.0
/** `analyze --history`: reads the file and checks it. */
import { unpack } from '../../offline/backtest/unpack.ts';
import { type Datum, EdnReader, HistoryError } from '../../offline/consistency/edn.ts';
import { eventsOf, type HistoryEvent } from '../../offline/consistency/history-events.ts';
import { operationsOf } from '../../offline/consistency/history-operations.ts';
import {
  checkLinearizability,
  DEFAULT_MAX_STEPS,
} from '../../offline/consistency/linearizability.ts';
import { EXIT, Failure } from '../exit.ts';
import type { Answer, Asked } from '../subcommand.ts';
import { budgetOf } from './budget.ts';
import { historyReport, printHistoryReport } from './history-report.ts';

const MAX_MIB = 128;
const CODES = {
  Linearizable: EXIT.fine,
  NotLinearizable: EXIT.finding,
  Unknown: EXIT.inconclusive,
};
const REASONS: Readonly<Record<string, string>> = {
  ENOENT: 'there is no such file',
  EISDIR: 'it is a directory. Pass one file, such as its history.edn',
  Z_BUF_ERROR: 'the compressed data is truncated. Copy the file again',
};

const contentOf = async (path: string): Promise<string> => {
  const chunks: Buffer[] = [];
  let bytes = 0;
  try {
    for await (const chunk of unpack(path === '-' ? process.stdin : path)) {
      chunks.push(chunk);
      bytes += chunk.length;
      if (bytes > MAX_MIB * 2 ** 20)
        throw new RangeError(`it is larger than ${MAX_MIB} MiB. Split the history by key`);
    }
    // Replacing invalid bytes would make different values equal.
    return new TextDecoder('utf-8', { fatal: true }).decode(Buffer.concat(chunks));
  } catch (error) {
    const { code = '', message } = error as NodeJS.ErrnoException;
    const why = code.includes('ENCODING') ? 'it is not text. Convert it to UTF-8' : REASONS[code];
    throw new Failure(EXIT.usage, `cannot read ${path}: ${why ?? message}`, error);
  }
};

const initialOf = (text: unknown): Datum => {
  try {
    const reader = new EdnReader(String(text ?? 'nil').replace(/^null$/, 'nil'));
    const value = reader.read();
    if (reader.peek() === '') return value;
  } catch (error) {
    if (!(error instanceof HistoryError)) throw error;
  }
  throw new Failure(EXIT.usage, `--initial must be one value, such as 0, nil or '"text"'`);
};

const orderNotes = (events: readonly HistoryEvent[]): readonly string[] => {
  const early = events.find(({ time }, index) => Number(time) < Number(events[index - 1]?.time));
  return early === undefined
    ? []
    : [
        `The time goes backwards at line ${early.line}. The verdict uses the order of the lines: if the file was concatenated from several, sort it by time.`,
      ];
};

/** Checks the history that `--history` names. @throws Failure when it cannot be read, or has nothing to check */
export const analyzeHistory = async ({ options }: Asked): Promise<Answer> => {
  const [path, failedCas] = [String(options['history']), options['failedCas']];
  const budget = budgetOf(options['budget'], DEFAULT_MAX_STEPS);
  const initial = initialOf(options['initial']);
  if (failedCas !== undefined && failedCas !== 'mismatch' && failedCas !== 'ignore')
    throw new Failure(EXIT.usage, '--failed-cas must be mismatch or ignore');
  try {
    const { format, events } = eventsOf(await contentOf(path));
    const isFailedCasMismatch =
      failedCas === undefined ? format === 'log' : failedCas === 'mismatch';
    const operations = operationsOf(events, { initial, isFailedCasMismatch });
    if (operations.every(({ endLine }) => endLine === null)) {
      throw new Failure(
        EXIT.usage,
        `${path} has no successful operation to check. Pass a Jepsen history (EDN or log), or JSON lines such as {"process":0,"type":"invoke","f":"write","value":1}`,
      );
    }
    const result = checkLinearizability(
      Map.groupBy(operations, ({ key }) => key),
      budget,
    );
    const data = historyReport({ format, operations, budget, notes: orderNotes(events) }, result);
    return {
      data,
      code: CODES[data.verdict],
      print: (page, isWide) => printHistoryReport(page, data, isWide),
    };
  } catch (error) {
    if (!(error instanceof HistoryError)) throw error;
    throw new Failure(EXIT.usage, `${path}:${error.line}: ${error.message}`, error);
  }
};
