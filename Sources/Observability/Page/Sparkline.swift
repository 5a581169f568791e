/// A small line chart that stretches to its card. Its labels are outside of it, so that they keep their shape.
package enum Sparkline {
    private static let width = 240
    private static let height = 40
    /// Larger values are drawn at this height, so that the arithmetic cannot overflow.
    private static let valueMax = 1 << 50

    /// Returns the chart as SVG.
    ///
    /// - Parameter values: oldest first; nil if there was nothing to measure.
    package static func svg(_ values: [Int?], label: String) -> String {
        let top = min(max(values.compactMap { $0 }.max() ?? 0, 1), valueMax)
        var svg =
            "<svg viewBox=\"0 0 \(width) \(height)\" role=\"img\" aria-label=\"\(HTMLText.escaped(label))\" class=\"spark\" preserveAspectRatio=\"none\">"
        let steps = max(values.count - 1, 1)
        let points: [String?] = values.enumerated().map { index, value in
            value.map { "\(width * index / steps),\(height - 3 - (height - 6) * min(max($0, 0), top) / top)" }
        }
        for run in points.split(separator: nil) where run.count > 1 {
            svg += "<polyline points=\"\(run.compactMap(\.self).joined(separator: " "))\"/>"
        }
        return svg + "</svg>"
    }
}
