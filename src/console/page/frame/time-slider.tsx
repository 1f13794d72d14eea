// SPDX-License-Identifier: Apache-2.0
import { useEffect, useState } from 'preact/hooks';
import type { RecordingInfo } from '../../model/session.ts';
import { clockText } from '../format.ts';
import { useNavigation } from '../state/navigation.ts';
import { IconButton } from '../ui/icon.tsx';

/** Playing takes this many steps for any recording. */
const STEPS = 60;
const STEP_DELAY_MS = 400;

const HEALTH = { incident: 'critical', action: 'neutral', resolved: 'ok' } as const;

const elapsedText = (ms: number): string => {
  const seconds = Math.round(ms / 1_000);
  return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`;
};

const Controls = ({ recording }: { recording: RecordingInfo }) => {
  const { fromMs, toMs, events } = recording;
  const { route, setParams } = useNavigation();
  const [isPlaying, setPlaying] = useState(false);
  const atMs = Math.min(Math.max(Number(route.params['at']) || toMs, fromMs), toMs);
  const lengthMs = Math.max(toMs - fromMs, 1);
  const seek = (ms: number) => setParams({ at: ms >= toMs ? '' : String(Math.round(ms)) });
  useEffect(() => {
    if (atMs >= toMs) setPlaying(false);
    if (!isPlaying) return undefined;
    const timer = setTimeout(() => seek(atMs + lengthMs / STEPS), STEP_DELAY_MS);
    return () => clearTimeout(timer);
  }, [isPlaying, route]);
  const play = () => {
    if (atMs >= toMs) seek(fromMs);
    setPlaying(!isPlaying);
  };
  const latest = events.findLast((event) => event.atMs <= atMs);
  const previousMs = events.findLast((event) => event.atMs < atMs)?.atMs ?? fromMs;
  const nextMs = events.find((event) => event.atMs > atMs)?.atMs ?? toMs;
  const position = `${elapsedText(atMs - fromMs)} of ${elapsedText(lengthMs)}`;
  return (
    <>
      <div class="buttons">
        <IconButton icon="previous" label="Previous event" onClick={() => seek(previousMs)} />
        <IconButton
          icon={isPlaying ? 'pause' : 'play'}
          label={isPlaying ? 'Stop playing' : 'Play'}
          onClick={play}
        />
        <IconButton icon="next" label="Next event" onClick={() => seek(nextMs)} />
      </div>
      <div class="slider">
        <input
          type="range"
          aria-label="Time in the recording"
          aria-valuetext={latest ? `${position}, after: ${latest.label}` : position}
          min={0}
          max={Math.ceil(lengthMs / 1_000)}
          value={Math.ceil((atMs - fromMs) / 1_000)}
          onInput={(event) => seek(fromMs + event.currentTarget.valueAsNumber * 1_000)}
        />
        <div class="marks">
          {events.map((event, index) => (
            <span
              key={index}
              data-health={HEALTH[event.kind]}
              title={event.label}
              style={{ left: `${((event.atMs - fromMs) / lengthMs) * 100}%` }}
            />
          ))}
        </div>
      </div>
      <p class="position">
        <strong>{clockText(atMs)}</strong> <span class="muted">{position}</span>
      </p>
    </>
  );
};

/** Chooses a recording and the time in it that every screen shows. */
export const TimeSlider = (props: {
  recording: RecordingInfo;
  recordings: readonly RecordingInfo[];
}) => {
  const { recording, recordings } = props;
  const { route, go } = useNavigation();

  // The objects of one recording do not exist in another.
  const path = route.path.length > 1 ? [] : route.path;
  return (
    <div class="time-slider">
      <select
        aria-label="Recording"
        value={recording.name}
        onChange={(event) => go({ path, params: { recording: event.currentTarget.value } })}
      >
        {recordings.map(({ name, title }) => (
          <option key={name} value={name}>
            {title}
          </option>
        ))}
      </select>
      <Controls key={recording.name} recording={recording} />
    </div>
  );
};
