namespace Raft.Backups.Stores;

/// <summary>The rules for keys and listings that all stores share.</summary>
internal static class ObjectKeys
{
    /// <summary>The ending of a file that is still being written. No object has it.</summary>
    public const string PartialExtension = ".partial";

    /// <summary>Returns whether a name means the same in a bucket and in a folder of any operating system.</summary>
    public static bool IsValidName(string name) =>
        name is not ("" or "." or "..")
        && !name.Any(static character => character is '\\' or ':' || char.IsControl(character))
        && !name.EndsWith(PartialExtension, StringComparison.Ordinal);

    /// <exception cref="ArgumentException">The key is not a relative path.</exception>
    public static string Check(string key) => key.Split('/').All(IsValidName)
        ? key
        : throw new ArgumentException($"'{key}' is not a valid key of an object.", nameof(key));

    /// <summary>Sorts a listing. It omits invalid names, and repetitions, which rclone has on every page.</summary>
    public static ImmutableArray<ListedObject> ToListing(IEnumerable<ListedObject> objects) =>
    [
        .. objects.Where(static item => IsValidName(item.Name))
            .DistinctBy(static item => (item.Name, item.IsFolder))
            .OrderBy(static item => item.Name, StringComparer.Ordinal)
            .ThenBy(static item => item.IsFolder),
    ];
}
