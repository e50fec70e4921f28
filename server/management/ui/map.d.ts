// The types of web/map. Sizes and positions are in CSS pixels at a zoom of 100 %.

/** A line of GET /api/map. `rule` is that of the line's first binding or consumer. */
type MapLine = Omit<Line, 'way'> & { way: Line['way'] | 'control'; rule: string; others: string[] };
type MapData = { boxes: Box[]; lines: MapLine[] };
type MapFinding = Finding & { loss?: boolean };

/** Something that takes up room in one column of the layout. */
type MapCell = {
  column: number;
  width: number;
  height: number;
  /** The free space that the cell wants above and below it. */
  margin: number;
  /** The cells in the neighbouring columns to which lines lead, once for each line. */
  before: MapCell[];
  after: MapCell[];
  /** The left edge and the vertical centre. layOut() sets them. */
  x: number;
  y: number;
};
/** Stands in for the target of lines that would otherwise run backwards. */
type MapShortcut = { cell: MapCell; lines: MapLine[] };
/** The cells that a line passes, from left to right. */
type MapRoute = { line: MapLine; cells: MapCell[]; label?: MapCell };
type MapGraph = { cells: MapCell[]; boxes: MapCell[]; shortcuts: MapShortcut[]; routes: MapRoute[] };
type MapColumn = { cells: MapCell[]; left: number; right: number };
type MapLayout = MapGraph & { columns: MapColumn[]; width: number; height: number };
