// How the visitor chooses a time or a part of a chart, with a pointer or the keyboard.

const DRAG_MIN_PX = 6; // a shorter drag is a click

// state() returns the chart's {points, point, anchor}; a selection reaches from the anchor to the point.
// indicate(point, anchor) and zoom(first point, last point) receive the visitor's choices.
// Returns the event handlers of the chart's plot.
export function pointerHandlers(state, indicate, zoom) {
  let press = null; // {clientX, point} while the button is down

  const within = (point) => Math.max(0, Math.min(state().points - 1, point));
  function pointAt({ clientX, currentTarget }) {
    const { left, width } = currentTarget.getBoundingClientRect();
    return within(Math.round((clientX - left) / width * (state().points - 1)));
  }
  function leave() {
    press = null;
    indicate(null, null);
  }
  function zoomToSelection() {
    const { point, anchor } = state();
    press = null;
    if (anchor === null) return;
    leave();
    zoom(Math.min(point, anchor), Math.max(point, anchor));
  }

  function onpointerdown(event) {
    if (event.button !== 0 || !state().points) return;
    press = { clientX: event.clientX, point: pointAt(event) };
    event.currentTarget.setPointerCapture(event.pointerId); // the drag may end outside the plot
    indicate(press.point, null);
  }
  function onpointermove(event) {
    const isDrag = press && Math.abs(event.clientX - press.clientX) >= DRAG_MIN_PX;
    if (state().points) indicate(pointAt(event), isDrag ? press.point : null);
  }
  function onkeydown(event) {
    const { points, point, anchor } = state(), tenth = Math.ceil(points / 10);
    const move = { ArrowLeft: -1, ArrowRight: 1, PageUp: -tenth, PageDown: tenth, Home: -points, End: points }[event.key];
    if (event.key === 'Escape') leave();
    if (event.key === 'Enter') zoomToSelection();
    if (!move || event.altKey || event.metaKey) return; // with these, an arrow is the browser's Back
    event.preventDefault();
    indicate(within((point ?? points) + move), event.shiftKey ? anchor ?? point ?? points - 1 : null);
  }
  return { onpointerdown, onpointermove, onkeydown, onpointerup: () => press && zoomToSelection(),
    onpointercancel: leave, onpointerleave: leave, onblur: () => press || leave() };
}
