using System.Globalization;
using Raft.AspNetCore.Endpoints;

namespace Raft.AspNetCore.Keys;

/// <summary>
/// The cursor of a list of keys: the revision of its first page, a tilde, and the last key as in the cursors of tables. One that
/// <c>raftctl</c> has printed has only the key.
/// </summary>
internal static class KeyCursor
{
    public static string Format(byte[] last, long revision) => $"{KeyRequest.Text(revision)}~{DataRequest.Format(last)}";

    /// <exception cref="Requests.RequestRefusedException">The text is no cursor.</exception>
    public static (byte[] After, long? Revision) Parse(string text) => text.Split('~') is [var number, var key]
        && long.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var revision)
            ? (DataRequest.ParseCursor(key), revision)
            : (DataRequest.ParseCursor(text), null);
}
