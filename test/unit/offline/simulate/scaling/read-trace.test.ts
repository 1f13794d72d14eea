// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import {
  ratesOf,
  readTrace,
} from '../../../../../src/offline/simulate/scaling/trace/read-trace.ts';

const read = (text: string, options = {}) => readTrace(new TextEncoder().encode(text), options);

const VALID = `time,requests
2024-03-11T00:00:00Z,120.5
2024-03-11T00:05:00Z,1300
2024-03-11T00:10:00Z,90
`;
const SECONDS = [0, 300, 600];
const RATES = [120.5, 1_300, 90];

/** The valid file with one thing written differently. */
const SAME: Readonly<Record<string, string>> = {
  'as it is': VALID,
  'Windows line ends and a mark at the start': `\ufeff${VALID.replaceAll('\n', '\r\n')}`,
  'as Grafana exports it': `"Time","checkout"
"2024-03-11 00:00:00","120.5 req/s"
"2024-03-11 00:05:00","1.3K req/s"
"2024-03-11 00:10:00","90 req/s"`,
  'as old Grafanas do, with the name in each row': `sep=;
Series;Time;Value
checkout;2024-03-11T00:00:00+01:00;120.5
checkout;2024-03-11T00:05:00+01:00;1300
checkout;2024-03-11T00:10:00+01:00;90`,
  'with semicolons, decimal commas and points for thousands': `Zeit;Anfragen
11.03.2024 00:00;120,5
11.03.2024 00:05;1.300,0
11.03.2024 00:10;90,0`,
  'with seconds since 1970': 'ts,rate\n1710115200,120.5\n1710115500,1300\n1710115800,90',
  'with milliseconds': 'ts\tv\n1710115200000\t120.5\n1710115500000\t1300\n1710115800000\t90',
  'with months first and half days': `Time,Requests
3/11/2024 12:00 AM,120.5
3/11/2024 12:05 AM,"1,300"
3/11/2024 12:10 AM,90`,
  'with a title, units and a total around it': `Checkout in March

Time,Requests
,req/s
2024-03-11 00:00,120.5
2024-03-11 00:05,1300

2024-03-11 00:10,90
Total,1510.5`,
  'with the quotes of PromQL in a quoted name': VALID.replace('requests', '"rate{job="api"}"'),
  'with spaces around a quoted cell': VALID.replace('1300', ' "1300" '),
  'newest first': `rate,time
90,2024-03-11 00:10
1300,2024-03-11 00:05
120.5,2024-03-11 00:00`,
  'in requests a minute': `time,requests per minute
2024-03-11 00:00,7230
2024-03-11 00:05,78000
2024-03-11 00:10,5400`,
  'as days of a spreadsheet': `Time,Requests
45362,120.5
45362.0034722222,1300
45362.0069444444,90`,
};

describe('readTrace', () => {
  it.each(Object.entries(SAME))('reads a file %s', (_, text) => {
    const trace = read(text);
    expect(trace.seconds.map((second) => Math.round(second))).toEqual(SECONDS);
    expect(trace.rates).toEqual(RATES);
  });

  it('reads what spreadsheets save as UTF-16', () => {
    const wide = Buffer.from(`\ufeff${VALID.replaceAll(',', '\t')}`, 'utf16le');
    expect(readTrace(wide).rates).toEqual(RATES);
  });

  it('takes 1/2 and 2/2 for two days of February', () => {
    const { seconds } = read('day,n\n1/2/2024,5\n2/2/2024,6\n3/2/2024,7');
    expect(seconds).toEqual([0, 86_400, 172_800]);
  });

  it('takes the growth of a counter, also past a restart', () => {
    const trace = read('time,http_requests_total\n0,100\n10,200\n20,50\n30,90');
    expect(trace.rates).toEqual([10, 5, 4]);
    expect(trace.notes).toEqual(['http_requests_total is a counter: its rate was used']);
  });

  it('says what it left out', () => {
    const trace = read(`${VALID}2024-03-11T00:15:00Z,NaN\n2024-03-11T00:20:00Z,80\n`);
    expect(trace.seconds).toEqual([0, 300, 600, 1_200]);
    expect(trace.notes).toEqual(['skipped because the time or the value is missing: 1 row']);
  });

  describe.each([',', ';'])('with %j between cells and no value in the first rows', (separator) => {
    it.each(
      ['', 'NaN', 'n/a', '#DIV/0!', 'null'].flatMap((cell) =>
        [1, 5, 2_000].map((count) => [cell, count] as const),
      ),
    )('counts them and keeps the header: %j, %d times', (cell, count) => {
      for (const timeOf of [String, (second: number) => new Date(second * 1e3).toISOString()]) {
        const rows = [...Array<string>(count).fill(cell), '60', '120', '180'].map(
          (value, i) => `${timeOf(1_710_115_200 + 60 * i)}${separator}${value}`,
        );
        expect(read([`time${separator}requests per minute`, ...rows].join('\n'))).toMatchObject({
          rates: [1, 2, 3],
          notes: [expect.stringContaining(`: ${count} row`)],
        });
      }
    });
  });

  it('counts a first row without a time', () => {
    expect(read(VALID.replace('\n', '\n,7\n')).notes).toHaveLength(1);
  });

  it.each([
    ['a number for a name', VALID.replace('requests', '200'), '200'],
    ['a number for a name, above times in seconds', 'ts,200\n0,1\n60,2\n120,3', '200'],
    ['a row of groups above it', `Keys,Values\n${VALID}`, 'requests'],
  ])('finds a header with %s', (_, text, name) => {
    expect(read(text)).toMatchObject({ name, notes: [] });
  });

  it('says where it drew a line over a gap', () => {
    expect(read('time,n\n0,1\n60,2\n120,3\n7320,4').notes).toEqual([
      'interpolated over 2.0 hours without data',
    ]);
  });

  it('takes the column that is named', () => {
    const text = 'time,a,b\n0,1,5\n60,2,6\n120,3,7';
    expect(read(text, { column: 'B' }).rates).toEqual([5, 6, 7]);
    expect(() => read(text)).toThrow('choose the one with the requests: a, b');
    expect(() => read(text, { column: 'c' })).toThrow('no numeric column is named c; found: a, b');
  });

  it.each([
    ['', '0 such rows were found'],
    ['time,requests\n', '0 such rows were found'],
    ['time;n\n0;1.234\n60;1.500\n120;2.250', 'ambiguous between a thousand and a fraction'],
    ['time,n\n0,1\n60,2\n120,3\n"180,4\n240,5', 'Quote Not Closed'],
    ['time,n\n0,1\n60,2\n9000000,3', 'the times span 104 days'],
    ['time,s,n\n0,a,1\n0,b,2\n60,a,3\n60,b,4', 'the same times occur more than once'],
  ])('refuses what leaves something open: %j', (text, message) => {
    expect(() => read(text)).toThrow(message);
  });
});

describe('ratesOf', () => {
  it('draws a line between the figures, over gaps too', () => {
    const every = ratesOf({ name: '', seconds: [0, 4, 14], rates: [0, 40, 20], notes: [] });
    expect([...every]).toEqual([0, 10, 20, 30, 40, 38, 36, 34, 32, 30, 28, 26, 24, 22]);
  });
});
