// SPDX-License-Identifier: Apache-2.0
import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import { dateTimeText, relativeText } from '../format.ts';

/** The time of the view, which on a recording is not the browser's. */
export const NowContext = createContext(0);

/** A time relative to that of the view, with the exact one as its tooltip. */
export const Time = ({ ms }: { ms: number }) => (
  <time dateTime={new Date(ms).toISOString()} title={dateTimeText(ms)}>
    {relativeText(ms, useContext(NowContext))}
  </time>
);
