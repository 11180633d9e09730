using System.Globalization;

namespace Raft.Actors.Serialization.Schemas;

/// <summary>
/// Runs the application's code under the invariant culture, so that <c>ToLower()</c> and <c>ToString()</c> return the same on
/// every server. A nested scope changes nothing, and allocates nothing.
/// </summary>
internal readonly ref struct InvariantCultureScope
{
    private readonly CultureInfo? _replaced;

    private InvariantCultureScope(CultureInfo replaced) => _replaced = replaced;

    public static InvariantCultureScope Enter()
    {
        var current = CultureInfo.CurrentCulture;
        if (ReferenceEquals(current, CultureInfo.InvariantCulture))
        {
            return default;
        }

        CultureInfo.CurrentCulture = CultureInfo.InvariantCulture;
        return new InvariantCultureScope(current);
    }

    public void Dispose()
    {
        if (_replaced is not null)
        {
            CultureInfo.CurrentCulture = _replaced;
        }
    }
}
