/// A table for a terminal.
public enum AlignedColumns {
    /// Returns a line for each row. All rows have the same number of cells.
    public static func lines(_ rows: [[String]]) -> [String] {
        let widths: [Int] = (rows.first ?? []).indices.map { column in rows.map { $0[column].count }.max() ?? 0 }
        return rows.map { row in
            let line: String = zip(row, widths).map { $0 + String(repeating: " ", count: $1 - $0.count) }.joined(separator: "  ")
            return String(line.dropLast(line.reversed().prefix { $0 == " " }.count))
        }
    }
}
