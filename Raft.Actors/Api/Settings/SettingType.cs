namespace Raft;

/// <summary>The forms that a setting's value may have (docs/reference/settings.md).</summary>
internal enum SettingType
{
    Text,
    Duration,
    Size,
    Integer,
    Boolean,

    /// <summary>One of a few words, which are capitalized in .NET configuration, and lowercase in HOCON.</summary>
    Choice,

    /// <summary>A list of such words.</summary>
    Choices,

    List,

    /// <summary>A list that HOCON holds in one string, separated by commas.</summary>
    Names,
}
