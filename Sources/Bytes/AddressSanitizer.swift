import Glibc

/// The address sanitizer, which sees a use after free only if the memory has really been freed. So pools of memory stand aside for it.
public enum AddressSanitizer {
    #if DEBUG
        /// Whether this process runs with it.
        public static let isActive: Bool = dlsym(nil, "__asan_init") != nil
    #else
        /// An optimised build pays nothing for asking.
        @inlinable public static var isActive: Bool { false }
    #endif
}
