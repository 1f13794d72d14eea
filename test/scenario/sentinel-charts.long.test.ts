// SPDX-License-Identifier: Apache-2.0
import { CHART_FAULTS } from '../rig/lab/databases/sentinel-scenarios.ts';
import { describeInLab } from './database-lab.ts';

describeInLab("Sentinel with the charts' default timers", CHART_FAULTS);
