// SPDX-License-Identifier: Apache-2.0
// Properties draw the same values in every run, so that a red test is the doing of the change. The long form
// draws new ones each time; fast-check prints the seed of what it finds.
import * as fc from 'fast-check';
import { ofLength } from './length.ts';

fc.configureGlobal({ seed: ofLength(20_260_301, Date.now() % 2 ** 31) });
