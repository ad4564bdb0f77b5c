# SPDX-License-Identifier: Apache-2.0
"""Draws latency percentiles as SVG, with two logarithmic axes. The picture has its own background,
like those of the manual, so that it reads the same on a light and on a dark page."""

import html
import math

Curve = list[tuple[float, float]]  # Pairs of a fraction and its milliseconds, in rising order.

WIDTH, HEIGHT = 720, 320
LEFT, RIGHT, TOP, BOTTOM = 76, 686, 72, 284
PERCENTILES = (50, 90, 99, 99.9)
# The dashes tell the lines apart without colour.
STROKES = ('stroke="#2563ab" stroke-width="3"',
           'stroke="#c2570c" stroke-width="2.5" stroke-dasharray="9 4"',
           'stroke="#2563ab" stroke-width="1.2"',
           'stroke="#c2570c" stroke-width="1.5" stroke-dasharray="2 3"')


def x_of(fraction: float) -> float:
    first, last = (math.log10(1 - PERCENTILES[end] / 100) for end in (0, -1))
    return LEFT + (RIGHT - LEFT) * (math.log10(1 - fraction) - first) / (last - first)


def y_of(milliseconds: float, decades: range) -> float:
    return BOTTOM - (BOTTOM - TOP) * (math.log10(milliseconds) - decades[0]) / (len(decades) - 1)


def text(x: float, y: float, words: str, anchor: str = "start") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" text-anchor="{anchor}">{html.escape(words)}</text>'


def grid(decades: range) -> list[str]:
    parts = []
    for decade in decades:
        y = y_of(10 ** decade, decades)
        parts += [f'<path d="M{LEFT} {y:.0f}H{RIGHT}" stroke="#d5dae0"/>',
                  text(LEFT - 8, y + 4, f"{10 ** decade:,g} ms", "end")]
    for percentile in PERCENTILES:
        x = x_of(percentile / 100)
        parts += [f'<path d="M{x:.0f} {TOP}V{BOTTOM}" stroke="#d5dae0"/>',
                  text(x, BOTTOM + 22, f"p{percentile}", "middle")]
    return parts


def draw(title: str, curves: dict[str, Curve]) -> str:
    powers = [math.log10(milliseconds) for curve in curves.values() for _, milliseconds in curve]
    decades = range(math.floor(min(powers)), math.floor(max(powers)) + 2)
    parts = [f"<title>{html.escape(title)}</title>",
             f'<rect width="{WIDTH}" height="{HEIGHT}" rx="8" fill="#fff"/>',
             f'<g font-weight="bold">{text(LEFT, 26, title)}</g>', *grid(decades)]
    for number, (name, curve) in enumerate(curves.items()):
        points = " ".join(f"{x_of(fraction):.1f},{y_of(milliseconds, decades):.1f}"
                          for fraction, milliseconds in curve)
        x = LEFT + number * (RIGHT - LEFT) // len(curves)
        parts += [f'<polyline points="{points}" fill="none" {STROKES[number]}/>',
                  f'<path d="M{x} 49h22" {STROKES[number]}/>', text(x + 28, 53, name)]
    return (f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{HEIGHT}" '
            f'viewBox="0 0 {WIDTH} {HEIGHT}" font-family="sans-serif" font-size="13" fill="#1f2933">\n'
            + "".join(f"  {part}\n" for part in parts) + "</svg>\n")
