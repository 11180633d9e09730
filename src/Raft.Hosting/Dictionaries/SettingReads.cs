using Microsoft.Extensions.Configuration;

namespace Raft.Hosting.Dictionaries;

/// <summary>
/// The configuration paths that one thread has asked the shared settings for. .NET's binder lists each section that it binds to
/// an object, and then asks for each property, so these paths show how a type is bound.
/// </summary>
internal sealed class SettingReads
{
    [ThreadStatic]
    private static SettingReads? _current;

    private readonly HashSet<string> _values = new(StringComparer.OrdinalIgnoreCase);
    private readonly HashSet<string> _sections = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>The reads that this thread is recording; null if there are none.</summary>
    public static SettingReads? Current => _current;

    /// <summary>Whether these are the check's own reads, during which no options are checked in turn.</summary>
    public bool IsProbe { get; init; }

    /// <summary>The paths of the bound properties.</summary>
    public IEnumerable<string> Properties => _values.Where(IsInBoundSection);

    public void OnValue(string path) => _values.Add(path);

    public void OnSection(string? path) => _sections.Add(path ?? string.Empty);

    public bool Contains(string path) => _values.Contains(path) || _sections.Contains(path);

    public T Record<T>(Func<T> read)
    {
        var outer = _current;
        _current = this;
        try
        {
            return read();
        }
        finally
        {
            _current = outer;
        }
    }

    /// <summary>Returns the part of a key that is in a bound section but is no property of it; null if there is none.</summary>
    public string? FindUnbound(string key)
    {
        for (var path = key; path is not null; path = ConfigurationPath.GetParentPath(path))
        {
            // A type that is bound to the root is not meant to have all sections.
            var isTopSection = path != key && ConfigurationPath.GetParentPath(path) is null;
            if (IsInBoundSection(path) && !Contains(path) && !isTopSection)
            {
                return path;
            }
        }

        return null;
    }

    private bool IsInBoundSection(string path) => _sections.Contains(ConfigurationPath.GetParentPath(path) ?? string.Empty);
}
