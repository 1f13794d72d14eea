// SPDX-License-Identifier: Apache-2.0
/**
 * How many requests a second will come at most, until a pod that is asked for now is ready.
 *
 * Two voices announce a rise: the slope of the last minute, and what yesterday brought at this time. Neither
 * is trusted on its word: a voice counts for the share of its announced rises that came. Above the higher
 * one lies a margin, which is as wide as it must be for the chosen share of outcomes to lie below.
 *
 * Errors made at a low rate say nothing about a high one: a burst multiplies an idle service's rate by a hundred,
 * and its peak by little. So trust is learned in requests a second, which is what costs pods, and a wide
 * margin holds only up to the highest recent rate.
 *
 * The state is plain data of bounded size (about 1,500 numbers), so it can be written out and read back.
 *
 * Sources: least squares through the origin with exponential forgetting (Hyndman and Athanasopoulos,
 * "Forecasting: Principles and Practice", 8.1); the margin follows Gibbs and Candès, "Adaptive conformal
 * inference under distribution shift" (2021).
 */

/** What is forecast. */
export interface DemandSettings {
  /** Seconds between two figures. */
  readonly stepSeconds: number;
  /** Seconds from a decision until a pod that it asks for serves requests. */
  readonly horizonSeconds: number;
  /** Share of the outcomes that shall lie below the upper bound, in (0, 1). */
  readonly coverage: number;
}

/** Nine in ten pods have started after 1.4 times the median, and figures are up to 15 s old. */
const LATE_START = 1.4;
const REPORT_SECONDS = 15;
const COVERAGE = 0.9;

/** Looks far enough ahead for pods whose median start takes so long. */
export const settingsForStart = (startSeconds: number, stepSeconds: number): DemandSettings => ({
  stepSeconds,
  horizonSeconds: LATE_START * startSeconds + REPORT_SECONDS,
  coverage: COVERAGE,
});

/** The rise that is announced, in requests a second, by voice. */
interface Announced {
  readonly trend: number;
  readonly yesterday: number;
}

/** What was announced at the end of a step, and the upper bound that followed, in requests a second. */
interface Said extends Announced {
  readonly upper: number;
}

/** Sums of a voice: what it announced with what came, and what it announced with itself. */
interface Trust {
  readonly came: number;
  readonly announced: number;
}

/** What is kept of a demand. */
export interface DemandState {
  /** End of the newest step, in seconds since 1970. */
  readonly at: number;
  /** Requests a second in the last steps without a gap, the newest last, and what was said after each. */
  readonly rates: readonly number[];
  readonly said: readonly Said[];
  readonly trust: Readonly<Record<keyof Announced, Trust>>;
  /** Distance of the upper bound, as a logarithm. */
  readonly margin: number;
  /** The highest recent rate; it fades with {@link HIGH_FADES_SECONDS}. */
  readonly high: number;
  /** The highest rate in each part of the day when it was last seen; `null`: never. */
  readonly day: readonly (number | null)[];
  /** The highest rate in the part of the day that is not over. */
  readonly peak: number;
}

/** Requests a second. */
export interface DemandForecast {
  readonly present: number;
  /** The most that is expected within the horizon. */
  readonly expected: number;
  /** What it will not exceed, in the chosen share of cases. */
  readonly upper: number;
  /** Who announces the rise that is expected. */
  readonly voice: keyof Announced;
  /** How far it looks ahead. */
  readonly horizonSeconds: number;
}

const DAY_SECONDS = 86_400;
/** What comes by the clock begins with a minute. */
const PART_SECONDS = 60;
/** Replicas at most double in 15 s by default, so the last pods for a fourfold rise are asked for this much after the first. */
const RAMP_SECONDS = 30;
/** The slope is that between the means of two groups of so many steps. */
const GROUP = 3;
/** A slope is not believed to go on beyond a rise of 3.5 times the present. */
const STEEPEST = 3.5;
/** Announcements below these shares of the rate teach nothing about who announces. */
const WORTH_LEARNING: Announced = { trend: 0.03, yesterday: 0.1 };
/** Shares of its memory that a voice keeps after each announcement: a day of them, and a few events. */
const MEMORY: Announced = { trend: 0.9999, yesterday: 0.995 };
const MARGIN_STEP = 0.015;
const WIDEST_MARGIN = 1.2;
/** Above the highest recent rate, where no error has been measured, the margin is at most 35 %. */
const UNTESTED_MARGIN = 0.3;
/** The highest rate falls to 1/e in this time. */
const HIGH_FADES_SECONDS = 14_400;

/** Before any figure. */
export const EMPTY_DEMAND: DemandState = {
  at: Number.NEGATIVE_INFINITY,
  rates: [],
  said: [],
  trust: { trend: { came: 0.5, announced: 1 }, yesterday: { came: 0.5, announced: 1 } },
  margin: 0.15,
  high: 0,
  day: Array.from({ length: DAY_SECONDS / PART_SECONDS }, () => null),
  peak: 0,
};

const partOf = (at: number): number => Math.floor(at / PART_SECONDS);

const clamp = (value: number, low: number, high: number): number =>
  Math.min(high, Math.max(low, value));

/** A demand below one request a step cannot be told from none. */
const visible = (rate: number, { stepSeconds }: DemandSettings): number =>
  Math.max(rate, 1 / stepSeconds);

const stepsOf = ({ horizonSeconds, stepSeconds }: DemandSettings): number =>
  Math.max(1, Math.round(horizonSeconds / stepSeconds));

/** Steps beyond the horizon in which a rise that yesterday announces may come: early for the ramp, and only to the minute. */
const graceSteps = ({ stepSeconds }: DemandSettings): number =>
  Math.ceil((RAMP_SECONDS + PART_SECONDS) / stepSeconds);

const mean = (values: readonly number[]): number =>
  values.reduce((sum, value) => sum + value, 0) / values.length;

const trendOf = (rates: readonly number[], settings: DemandSettings): number => {
  if (rates.length < 2 * GROUP) return 0;
  const slope = (mean(rates.slice(-GROUP)) - mean(rates.slice(-2 * GROUP, -GROUP))) / GROUP;
  const steps = settings.horizonSeconds / settings.stepSeconds + 1;
  return clamp(slope * steps, 0, STEEPEST * visible(rates.at(-1) ?? 0, settings));
};

/** As many requests more as there were more yesterday: a ratio would know nothing of a rise from zero. */
const yesterdayOf = (day: DemandState['day'], at: number, settings: DemandSettings): number => {
  const now = day[partOf(at) % day.length] ?? null;
  if (now === null) return 0;
  let most = now;
  const last = partOf(at + settings.horizonSeconds + RAMP_SECONDS - 1);
  for (let part = partOf(at) + 1; part <= last; part += 1) {
    most = Math.max(most, day[part % day.length] ?? 0);
  }
  return most - now;
};

const fulfilment = ({ came, announced }: Trust): number => clamp(came / announced, 0, 1.2);

const expectedRise = (
  { trend, yesterday }: Announced,
  trust: DemandState['trust'],
): readonly [rise: number, voice: keyof Announced] => {
  const byTrend = fulfilment(trust.trend) * trend;
  const byYesterday = fulfilment(trust.yesterday) * yesterday;
  return byYesterday > byTrend ? [byYesterday, 'yesterday'] : [byTrend, 'trend'];
};

/** What became of a forecast, in requests a second. */
interface Outcome {
  readonly said: Said;
  /** The rate when it was made, and the highest since. */
  readonly from: number;
  readonly most: number;
}

/** What was said so many steps ago, and what came since; `null`: that is not known. */
const outcome = (
  { said, rates }: Pick<DemandState, 'said' | 'rates'>,
  steps: number,
  settings: DemandSettings,
): Outcome | null => {
  const [then, before] = [rates.at(-1 - steps), said.at(-steps)];
  if (then === undefined || before === undefined) return null;
  const most = visible(Math.max(...rates.slice(-steps)), settings);
  return { said: before, from: visible(then, settings), most };
};

/** Rises count as shares of the highest recent rate, so the sums do not depend on the size of the service. */
const learnTrust = (
  voice: keyof Announced,
  { trust, high }: DemandState,
  found: Outcome | null,
): Trust => {
  const known = trust[voice];
  if (found === null || found.said[voice] < WORTH_LEARNING[voice] * found.from) return known;
  const unit = Math.max(high, found.from);
  const [announced, came] = [found.said[voice] / unit, Math.max(0, found.most - found.from) / unit];
  const memory = MEMORY[voice];
  return {
    came: memory * known.came + announced * came,
    announced: memory * known.announced + announced * announced,
  };
};

/** Compares what was said one horizon ago with what came since. */
const learn = (
  state: DemandState,
  settings: DemandSettings,
): Pick<DemandState, 'trust' | 'margin'> => {
  const steps = stepsOf(settings);
  const found = outcome(state, steps, settings);
  if (found === null) return state;
  const { coverage } = settings;
  const move = MARGIN_STEP * (found.most > found.said.upper ? coverage : coverage - 1);
  const later = outcome(state, steps + graceSteps(settings), settings);
  return {
    trust: {
      trend: learnTrust('trend', state, found),
      yesterday: learnTrust('yesterday', state, later),
    },
    margin: clamp(state.margin + move, 0, WIDEST_MARGIN),
  };
};

const upperBound = (expected: number, margin: number, high: number): number =>
  Math.min(expected * Math.exp(margin), Math.max(expected, high) * Math.exp(UNTESTED_MARGIN));

/** The part of the day that a step lies in is that of the moment before it ends. */
const remember = (
  { day, peak, at }: DemandState,
  now: number,
  rate: number,
): Pick<DemandState, 'day' | 'peak'> => {
  const part = partOf(at - 1);
  if (part === partOf(now - 1)) return { day, peak: Math.max(peak, rate) };
  const isFirst = !Number.isFinite(at);
  // Three digits tell enough, and keep what is written out small.
  const kept = Number(peak.toPrecision(3));
  return { day: isFirst ? day : day.with(part % day.length, kept), peak: rate };
};

/**
 * Takes in the requests a second of one step.
 *
 * A step that is not newer than the last one, or no figure, changes nothing; after a gap the last minute
 * is gone, but not what was learned.
 * @param at the end of the step, in seconds since 1970
 */
export const observeDemand = (
  state: DemandState,
  at: number,
  rate: number,
  settings: DemandSettings,
): DemandState => {
  if (!(at > state.at) || !(rate >= 0) || !Number.isFinite(rate)) return state;
  const isNext = at - state.at < 1.5 * settings.stepSeconds;
  const kept = Math.max(stepsOf(settings) + graceSteps(settings), 2 * GROUP - 1);
  const rates = [...(isNext ? state.rates.slice(-kept) : []), rate];
  const { day, peak } = remember(state, at, rate);
  const before = isNext ? state.said.slice(-kept) : [];
  const high = Math.max(rate, state.high * Math.exp((state.at - at) / HIGH_FADES_SECONDS));
  const { trust, margin } = learn({ ...state, rates, said: before, high }, settings);
  const announced = { trend: trendOf(rates, settings), yesterday: yesterdayOf(day, at, settings) };
  const [rise] = expectedRise(announced, trust);
  const upper = upperBound(visible(rate, settings) + rise, margin, high);
  const said = [...before, { ...announced, upper }];
  return { at, rates, said, trust, margin, high, day, peak };
};

/**
 * Fills the parts of the day that were never seen.
 * @param rates requests a second in the last day, each with its time in seconds since 1970
 */
export const withYesterday = (
  state: DemandState,
  rates: readonly (readonly [at: number, rate: number])[],
): DemandState => {
  const past = new Map(rates.map(([at, rate]) => [partOf(at) % state.day.length, rate]));
  const recalled = (part: number): number | null => {
    const rate = past.get(part);
    return rate === undefined || rate < 0 ? null : Number(rate.toPrecision(3));
  };
  return { ...state, day: state.day.map((own, part) => own ?? recalled(part)) };
};

/** Says what comes next; `null` before the first figure. */
export const forecastDemand = (
  { rates, said, trust }: DemandState,
  settings: DemandSettings,
): DemandForecast | null => {
  const [present, last] = [rates.at(-1), said.at(-1)];
  if (present === undefined || last === undefined) return null;
  const [rise, voice] = expectedRise(last, trust);
  return {
    present,
    expected: visible(present, settings) + rise,
    upper: last.upper,
    voice,
    horizonSeconds: settings.horizonSeconds,
  };
};
