using System.Globalization;
using System.Text;

namespace Raft;

/// <summary>Formats values for HOCON.</summary>
internal static class HoconText
{
    /// <summary>Returns a quoted HOCON string that parses to the given value, such as a Windows path.</summary>
    /// <remarks>
    /// Regardless of quoting, Akka.NET trims leading and trailing white space, and reads <c>"null"</c> as null.
    /// </remarks>
    public static string Quote(string value)
    {
        var quoted = new StringBuilder("\"");
        foreach (var character in value)
        {
            _ = character switch
            {
                '\\' or '"' => quoted.Append('\\').Append(character),
                < ' ' => quoted.Append(CultureInfo.InvariantCulture, $"\\u{(int)character:x4}"),
                _ => quoted.Append(character),
            };
        }

        return quoted.Append('"').ToString();
    }
}
