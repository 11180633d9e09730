namespace Raft;

/// <summary>Declares a property as a setting, which <see cref="SettingsBinder"/> reads and validates.</summary>
/// <param name="key">The key in the record's section. By default, <c>PreVote</c> has the key <c>pre-vote</c>.</param>
/// <param name="size">Whether the number is a size in bytes, and may have a unit such as <c>KiB</c>.</param>
/// <param name="positive">Whether the value must be above zero.</param>
/// <param name="min">The lowest valid value, written as in HOCON: <c>0</c>, <c>10ms</c> or <c>64KiB</c>.</param>
/// <param name="max">The highest valid value, written as in HOCON.</param>
[AttributeUsage(AttributeTargets.Property)]
internal sealed class SettingAttribute(
    string? key = null, bool size = false, bool positive = false, string? min = null, string? max = null) : Attribute
{
    public string? Key => key;

    public bool IsSize => size;

    public bool IsPositive => positive;

    public string? Min => min;

    public string? Max => max;
}

/// <summary>Declares the HOCON section that a record's settings are in, such as <c>raft.snapshots</c>.</summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class SettingsSectionAttribute(string path) : Attribute
{
    public string Path => path;
}
