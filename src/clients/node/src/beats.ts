// SPDX-License-Identifier: LGPL-2.1-or-later
// Ends the joining windows of a client's pipes together, so that their events share a request and a
// commit. Each event of a request waits while headwayd handles the others, so the pipes of a busy
// client are spread over phases, whose windows end at different times.
import { TURN_INTERVAL_MS } from './turns.js';

/** Each phase costs a request and a commit for each window, and further ones save less delay. */
const PHASES_MAX = 2;
/** A further phase begins when each has this many pipes. */
const PHASE_PIPES = 32;
/** A timer can fire this much before its time on the clock of `performance.now()`. */
const TIMER_SLACK_MS = 2;

/** Is called at the end of a window, and returns whether the pipe takes part in the next one. */
export type OnBeat = () => boolean;

interface Phase {
  /** A time at which one of its windows has ended, as a value of `performance.now()`. */
  origin: number;
  pipes: Set<OnBeat>;
  timer?: NodeJS.Timeout;
}

export class Beats {
  /** The phases for each length of window that is in use. */
  readonly #phases = new Map<number, Phase[]>();

  /** Calls `onBeat` within `ms`, and then every `ms`. Returns a function that ends this. */
  add(ms: number, onBeat: OnBeat): () => void {
    const phases = this.#phases.get(ms) ?? this.#createPhases(ms);
    const phase =
      phases.find(({ pipes }) => pipes.size < PHASE_PIPES) ??
      phases.reduce((least, each) => (each.pipes.size < least.pipes.size ? each : least));
    if (phase.pipes.size === 0) this.#startWindow(ms, phase);
    phase.pipes.add(onBeat);
    return () => this.#remove(ms, phase, onBeat);
  }

  #createPhases(ms: number): Phase[] {
    // Phases that are closer together than turns would only wait for each other.
    const length = Math.max(1, Math.min(Math.floor(ms / TURN_INTERVAL_MS), PHASES_MAX));
    const now = performance.now();
    const phases = Array.from({ length }, (_, index) => ({
      origin: now - (index * ms) / length,
      pipes: new Set<OnBeat>(),
    }));
    this.#phases.set(ms, phases);
    return phases;
  }

  #remove(ms: number, phase: Phase, onBeat: OnBeat): void {
    if (!phase.pipes.delete(onBeat) || phase.pipes.size > 0) return;
    clearTimeout(phase.timer);
    if (this.#phases.get(ms)?.every(({ pipes }) => pipes.size === 0)) this.#phases.delete(ms);
  }

  /** The window ends a multiple of `ms` after the origin, so that late timers merge no phases. */
  #startWindow(ms: number, phase: Phase): void {
    const passedMs = ((performance.now() - phase.origin + TIMER_SLACK_MS) % ms) - TIMER_SLACK_MS;
    const endWindow = () => {
      for (const onBeat of phase.pipes) if (!onBeat()) this.#remove(ms, phase, onBeat);
      if (phase.pipes.size > 0) this.#startWindow(ms, phase);
    };
    phase.timer = setTimeout(endWindow, Math.min(Math.ceil(ms - passedMs), ms));
  }
}
