namespace Raft;

/// <summary>
/// Declares the value that a property has in data that was stored or sent without it, such as a row from before the property was
/// added. The property's ordinary default then concerns only new objects, so it may change or vary.
/// </summary>
/// <remarks>
/// Changing this value changes what the old rows read. A server does not start if the value does not fit the property's type.
/// <para>Without this attribute, the property gets its initializer or its parameter's default. If it has neither, it is zero,
/// false, an empty string or an empty collection, or null for one of your own classes. A table requires the attribute if that
/// default varies, has changed between releases, or is ambiguous, as when a constructor overrides an initializer.</para>
/// <para>A row that a release has written holds all of that release's properties. So the attribute does not correct rows that
/// were written with a wrong default; use a command for those.</para>
/// </remarks>
/// <example>
/// New prices are in dollars, but those from before the property are in euros:
/// <code>
/// public sealed record Price(decimal Amount, [MissingValue("EUR")] string Currency = "USD");
/// </code>
/// </example>
[AttributeUsage(AttributeTargets.Property | AttributeTargets.Field | AttributeTargets.Parameter)]
public sealed class MissingValueAttribute : Attribute
{
    /// <summary>Declares a value that no constant can express. Set <see cref="Json"/>.</summary>
    public MissingValueAttribute()
    {
    }

    /// <summary>Declares a constant.</summary>
    /// <param name="value">A number, a boolean, an enum member, null, or a string. Write a time or a GUID as a string.</param>
    public MissingValueAttribute(object? value) => Value = value;

    /// <summary>The constant. It is ignored if <see cref="Json"/> is set.</summary>
    public object? Value { get; }

    /// <summary>The value as it would be stored, such as <c>[1,2]</c> for a list; null if <see cref="Value"/> is used.</summary>
    public string? Json { get; set; }
}
